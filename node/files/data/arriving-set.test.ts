import { hash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { memoryBlob, memorySource } from '../blob/_sources.ts'
import { RemoteDataset, LocalSource } from '../blob/source.ts'
import { listen } from '../web/_server.ts'
import { WebClient } from '../web/web-client.ts'
import { manifestForListedFiles, WebSource } from '../web/web-source.ts'
import { cacheOf, scratch, writeSet } from './_sets.ts'
import { DataLibrary } from './library.ts'
import { createDatabase, section, SectionName } from '../../core/store/database.ts'
import { ArrivingSet } from './arriving-set.ts'

test('the result of an earlier job does not pass through the requester, unless nobody else can be reached', async (t) => {
  const blob = memoryBlob({ a: [100, 100], b: [100] })
  const { digest, bytes, sizeBytes } = blob.manifest
  const fetched = async (holderSource: ReturnType<typeof memorySource>): Promise<number[]> => {
    const requester = memorySource('requester', blob)
    const dir = await scratch(t)
    const set = new ArrivingSet({
      dataset: { name: 'prep', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes },
      folder: join(dir, 'data'),
      staging: join(dir, 'staging'),
      gate: async () => undefined,
      cache: await cacheOf(t),
      holder: 'lease',
      sources: [requester],
      requester: 'requester',
      holderSources: [holderSource],
      signal: new AbortController().signal
    })
    await set.run()
    return requester.asked.toSorted()
  }
  t.deepEqual(await fetched(memorySource('provider', blob)), [])
  t.deepEqual(await fetched(memorySource('provider', blob, { refuses: 'refused' })), [0, 1, 2])
})

test('a result with only an empty file arrives', async (t) => {
  const dir = await writeSet(await scratch(t), { 'result/done': '' })
  const db = createDatabase(await scratch(t))
  t.teardown(async () => await db.close())
  const result = await new DataLibrary(section(db, SectionName.data)).hash(join(dir, 'result'), true)
  const { digest, bytes, sizeBytes } = result.sealed
  await new ArrivingSet({
    dataset: { name: 'prep', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes },
    folder: join(dir, 'data'),
    staging: join(dir, 'staging'),
    gate: async () => undefined,
    cache: await cacheOf(t),
    holder: 'lease',
    requester: 'requester',
    signal: new AbortController().signal,
    sources: [new LocalSource('requester', async () => result, true)]
  }).run()
  t.is(await readFile(join(dir, 'data', 'done'), 'utf8'), '')
})

const LAYER = Buffer.from('a layer')
const LIST = manifestForListedFiles(
  [{ path: 'layer', sizeBytes: LAYER.length, sha256: hash('sha256', LAYER, 'buffer') }],
  'a',
  'hub'
)

async function registryOf(
  t: ExecutionContext,
  send: (response: ServerResponse) => unknown,
  silentMs = 500
): Promise<WebSource> {
  const server = await listen((_, response) => void send(response))
  const client = new WebClient('registry', { chosen: new URL(server.url).host, silentMs })
  t.teardown(() => (client.close(), server.close()))
  return new WebSource(client, LIST, () => server.url)
}

/** @param ofRequester the registry as the requester reaches it */
async function setFrom(t: ExecutionContext, hub: WebSource, ofRequester: WebSource): Promise<ArrivingSet> {
  const dir = await scratch(t)
  const { digest, bytes, sizeBytes } = LIST
  return new ArrivingSet({
    dataset: { name: 'tool', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes },
    folder: join(dir, 'data'),
    staging: join(dir, 'staging'),
    gate: async () => undefined,
    cache: await cacheOf(t),
    holder: 'lease',
    requester: 'requester',
    hub: () => hub,
    silencePatienceMs: 1500,
    sources: [new LocalSource('requester', async () => new RemoteDataset(LIST, ofRequester), true)],
    signal: new AbortController().signal
  })
}

test('a registry that stalls is named after the first timeout, and then given up', async (t) => {
  for (const stall of [(): void => {}, (response: ServerResponse): boolean => response.write('a')]) {
    const set = await setFrom(t, await registryOf(t, stall), await registryOf(t, stall))
    const failed = t.throwsAsync(set.run(), {
      code: 'ERR_DATA_HUB',
      message: 'cannot download tool: registry has stopped sending data; check that server, or try again later'
    })
    while (set.waitsFor === undefined) await delay(20)
    t.deepEqual([set.waitsFor, set.progress().state], ['registry does not answer', 'coming'])
    await failed
  }
})

test('the requester passes on the files of a registry that stalls only for the provider', async (t) => {
  const working = await registryOf(t, (response) => response.end(LAYER), 60_000)
  const set = await setFrom(t, await registryOf(t, () => {}), working)
  await set.run()
  t.deepEqual([set.waitsFor, set.progress().state], [undefined, 'complete'])
})
