import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer as createHttpServer } from 'node:http'
import { createConnection, type Socket } from 'node:net'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Dataset, EndCause } from '../../../../protocol/messages/messages.ts'
import type { BlobCache } from '../../../files/blob/cache.ts'
import type { BlobSource } from '../../../files/blob/source.ts'
import type { Manifest } from '../../../files/blob/manifest.ts'
import { LocalSource } from '../../../files/blob/source.ts'
import { systemClock } from '../../../core/clock.ts'
import { cacheOf, noise, scratch } from '../../../files/data/_sets.ts'
import { RemoteDataset } from '../../../files/blob/source.ts'
import { listedModel, testHub, type TestHub, type TestModel } from '../../../files/models/_hub.ts'
import { Models } from '../../../files/models/models.ts'
import { manifestForListedFiles } from '../../../files/web/web-source.ts'
import { endCauseOfDataError, LeaseData } from './data.ts'

const WEIGHTS = noise(9 * 2 ** 20, 1)
const MODEL: TestModel = { commit: 'c0'.repeat(20), files: { 'config.json': Buffer.from('{}'), 'm.gguf': WEIGHTS } }

interface Hub extends TestHub {
  own: Models
  manifest: Manifest
}

async function hubOf(t: ExecutionContext, model = MODEL): Promise<Hub> {
  const { hub, models, manifest } = await listedModel(t, model)
  hub.asked.length = 0
  return Object.assign(hub, { own: models, manifest })
}

interface Others {
  /** Leads to the other members. */
  connect?: () => Promise<Socket>
  /** The hub that the requester named. */
  named?: BlobSource
  requester?: string
}

/** The data sets of one lease, which fetches the model. */
async function lease(
  t: ExecutionContext,
  hub: Hub,
  cache: BlobCache,
  { connect, named, requester = 'anna' }: Others = {}
) {
  const folder = await scratch(t)
  const failed = Promise.withResolvers<Error>()
  const data = new LeaseData({
    lease: 'j-0123456789abcdef/1',
    job: 'j-0123456789abcdef',
    attempt: 1,
    folder,
    name: '0123456789',
    requester,
    privileged: {
      level: 'userns',
      connect: connect ?? (async () => await Promise.reject(new Error('nobody is there')))
    },
    bulk: {
      cache,
      dataSource: () => new LocalSource(requester, async () => new RemoteDataset(hub.manifest, named), true),
      keptSource: () => new LocalSource('nobody', async () => new RemoteDataset(hub.manifest))
    },
    models: hub.own,
    sandbox: async () => {},
    clock: systemClock,
    emit: () => {},
    onFailed: failed.resolve
  })
  await data.make()
  t.teardown(async () => await data.stop())
  const { digest, bytes, sizeBytes } = hub.manifest
  const set: Dataset = { name: 'model', manifest: { sha256: digest, sizeBytes: bytes.length }, sizeBytes }
  const begin = (): void => data.begin([set])
  const ready = async (): Promise<void> => await data.ready(() => {})
  return { data, begin, ready, failed: failed.promise, file: join(data.folder, 'model', 'm.gguf') }
}

test('a model comes from the hub, is ready when it is complete, and is fetched once for all requesters', async (t) => {
  const hub = await hubOf(t)
  const cache = await cacheOf(t)
  const first = await lease(t, hub, cache)
  first.begin()
  await first.ready()
  t.true((await readFile(first.file)).equals(WEIGHTS))
  t.like(first.data.progress()[0], { state: 'complete', fromMembersBytes: 0, cachedBytes: 0 })
  hub.asked.length = 0
  const second = await lease(t, hub, cache, { requester: 'ben' })
  second.begin()
  await second.ready()
  t.true((await readFile(second.file)).equals(WEIGHTS))
  t.deepEqual(hub.asked, [])
})

test("what a provider's own hub does not have comes through the requester, if that named another hub", async (t) => {
  const hub = await hubOf(t)
  const company = await listedModel(t, MODEL)
  hub.models.clear()
  const named = company.models.passedOn(hub.manifest, company.hub.url)!
  const { data, begin, ready, file } = await lease(t, hub, await cacheOf(t), { named })
  begin()
  await ready()
  t.true((await readFile(file)).equals(WEIGHTS))
  t.is(data.progress()[0]?.fromMembersBytes, 0)
  const alone = await lease(t, hub, await cacheOf(t))
  alone.begin()
  t.regex(
    (await alone.failed).message,
    /127\.0\.0\.1:\d+ answers 401 for config\.json: this provider cannot download it/
  )
})

test("a gated model comes through the requester, whose token reaches neither a provider nor the hub's store of files", async (t) => {
  const hub = await testHub({ 'a/b': { ...MODEL, isGated: true, token: 'hf_mine' } })
  const own = new Models(undefined, { HF_ENDPOINT: hub.url })
  const provider = new Models(hub.url)
  t.teardown(() => {
    for (const each of [own, provider, hub]) each.close()
  })
  await t.throwsAsync(async () => await own.list('hf:a/b'), {
    message: /is gated: accept its terms at .*\/a\/b; .*HF_TOKEN/
  })
  own.useToken('hf_other')
  await t.throwsAsync(async () => await own.list('hf:a/b'), { message: /is gated: .*your token has no access to it/ })
  own.useToken('hf_mine')
  const { manifest } = await own.list('hf:a/b')
  const gated = Object.assign(hub, { manifest, own: provider })
  const { begin, ready, failed, file } = await lease(t, gated, await cacheOf(t), {
    named: own.passedOn(manifest, hub.url)!
  })
  begin()
  await Promise.race([ready(), failed.then((error) => t.fail(error.message))])
  t.true((await readFile(file)).equals(WEIGHTS))
  t.deepEqual(hub.leaked, [])
  const alone = await lease(t, gated, await cacheOf(t))
  alone.begin()
  t.regex((await alone.failed).message, /answers 401 for config\.json: this provider cannot download it/)
})

test('a cached gated model is reused for its requester, but not for another who knows its digests', async (t) => {
  const hub = await hubOf(t)
  const cache = await cacheOf(t)
  hub.models.set('a/b', { ...MODEL, isGated: true, token: 'hf_mine' })
  hub.models.set('a/public', { ...MODEL, files: { 'm.gguf': noise(WEIGHTS.length, 2) } })
  hub.own.useToken('hf_mine')
  const outcome = async (manifest: Manifest, others: Others): Promise<string> => {
    const { begin, ready } = await lease(t, { ...hub, manifest }, cache, others)
    begin()
    return await ready().then(() => 'complete', String)
  }
  const earlier = await cache.hold(hub.manifest, 'another lease')
  t.is(await outcome(hub.manifest, { named: hub.own.passedOn(hub.manifest, hub.url)! }), 'complete')
  t.is(await outcome(hub.manifest, {}), 'complete')
  t.regex(await outcome(hub.manifest, { requester: 'ben' }), /answers 401/)
  const file = { path: 'm.gguf', sizeBytes: WEIGHTS.length, sha256: hash('sha256', WEIGHTS, 'buffer') }
  t.regex(
    await outcome(manifestForListedFiles([file], '', `a/public@${MODEL.commit}`), { requester: 'ben' }),
    /does not match/
  )
  t.is(earlier.have.count, 0)
})

test('while a busy hub is waited for, the requester is told why', async (t) => {
  const hub = await hubOf(t)
  const { data, begin } = await lease(t, hub, await cacheOf(t))
  hub.busy = { ratelimit: '"resolvers";r=0;t=200' }
  begin()
  const told = Promise.withResolvers<string>()
  data.ready((line) => line.includes('busy') && told.resolve(line)).catch(() => {})
  t.regex(await told.promise, /^fetching model: \d+ % of 0\.0 GB \(127\.0\.0\.1:\d+ is busy for \d+ s\)$/)
})

test('a member fetches from another one that has the model, also if the hub is silent', async (t) => {
  const hub = await hubOf(t)
  const first = await lease(t, hub, await cacheOf(t))
  first.begin()
  await first.ready()
  hub.trouble = () => true
  const second = await lease(t, hub, await cacheOf(t), { connect: await jobApiOf(t, first.data) })
  second.begin()
  second.data.addMembers([{ peer: 'first', address: '100.64.0.1' }], () => ({}))
  await second.ready()
  t.true((await readFile(second.file)).equals(WEIGHTS))
  t.true((second.data.progress()[0]?.fromMembersBytes ?? 0) >= WEIGHTS.length)
})

test('after a wrong byte of a member the file comes from the hub alone', async (t) => {
  const hub = await hubOf(t)
  const wrong = Buffer.from(WEIGHTS)
  wrong[0]! ^= 1
  const { chunks } = hub.manifest
  const honest = await lease(t, hub, await cacheOf(t))
  let lies = 0
  const isOver = Promise.withResolvers<void>()
  // The hub answers only after the member's first chunk was taken.
  hub.trouble = (request, response, bytes) => {
    if (lies > 0) return false
    void isOver.promise.then(() => {
      const [, from, to] = /(\d+)-(\d+)/.exec(request.headers.range ?? '') ?? []
      const part = bytes.subarray(Number(from), Number(to) + 1)
      response.writeHead(206, { 'content-range': `bytes ${from}-${to}/${bytes.length}` }).end(part)
    })
    return true
  }
  honest.begin()
  honest.data.addSource({
    id: 'liar',
    isComplete: true,
    manifest: async () => hub.manifest.bytes,
    have: async () => new Uint8Array(),
    async *read(_address, wanted) {
      for (const { index, length } of wanted) {
        const { at, sha256 } = chunks[index]!
        if (sha256 === '') lies += 1
        yield { index, bytes: new Uint8Array(sha256 === '' ? wrong.subarray(at, at + length) : Buffer.from('{}')) }
        isOver.resolve()
      }
    }
  })
  await honest.ready()
  t.true(lies > 0)
  t.true((await readFile(honest.file)).equals(WEIGHTS))
})

test('a hub that sends wrong bytes is a problem of this provider, so another one is tried', async (t) => {
  const wrong = Buffer.from(WEIGHTS)
  wrong[0]! ^= 1
  const { begin, failed } = await lease(t, await hubOf(t, { ...MODEL, wrong: { 'm.gguf': wrong } }), await cacheOf(t))
  begin()
  const error = await failed
  t.regex(error.message, /^dataset model: m\.gguf does not match its digest/)
  t.is(endCauseOfDataError(error), EndCause.preparing)
})

/** Serves what a member has, as its job API in the mesh does. Returns what connects to it. */
async function jobApiOf(t: ExecutionContext, data: LeaseData): Promise<() => Promise<Socket>> {
  const server = createHttpServer((request, response) => {
    void Promise.resolve(data.meshRoute.handle(request, response)).catch(() => response.destroy())
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close().closeAllConnections())
  const { port } = server.address() as { port: number }
  return async () => {
    const socket = createConnection(port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }
}
