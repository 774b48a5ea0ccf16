import { once } from 'node:events'
import { access, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createConnection, createServer, type Socket } from 'node:net'
import test, { type ExecutionContext } from 'ava'
import type { SwarmEvent } from '../../../../protocol/effects.ts'
import { type Dataset, EndCause } from '../../../../protocol/messages/messages.ts'
import type { BlobCache } from '../../../files/blob/cache.ts'
import { BlobError, BlobErrorCode } from '../../../files/blob/errors.ts'
import type { BlobSource } from '../../../files/blob/source.ts'
import { systemClock } from '../../../core/clock.ts'
import { cacheOf, library, GatedSource, noise, scratch, writeSet } from '../../../files/data/_sets.ts'
import type { InPlaceSet } from '../../../files/data/in-place.ts'
import { JobApiServer } from '../../../files/job-api/server.ts'
import type { Gate } from '../../../machine/privileged/abilities.ts'
import type { FileGate, GateEvents } from '../../../machine/privileged/mounts/gate.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { endCauseOfDataError, LeaseData } from './data.ts'

const MIB = 2 ** 20
const FILES = { 'a.bin': noise(MIB + 1, 1), 'deep/er/b.bin': noise(MIB, 2), 'c.txt': Buffer.from('short'), 'd.txt': '' }

function datasetOf({ sealed }: InPlaceSet, name = 'corpus'): Dataset {
  return { name, manifest: { sha256: sealed.digest, sizeBytes: sealed.bytes.length }, sizeBytes: sealed.sizeBytes }
}

/** Notes which files programs would wait for. `events.onWanted` stands for a program that opens one. */
class TestGate implements FileGate {
  readonly held = new Set<string>()
  events: GateEvents | undefined
  end = ''

  async hold(paths: Iterable<string>): Promise<void> {
    for (const path of paths) this.held.add(path)
  }

  release(path: string): void {
    this.held.delete(path)
  }

  refuse(): void {
    this.end = 'refused'
  }

  open(): void {
    this.end = 'open'
  }
}

/**
 * The data sets of a lease with a real cache. `emitted(event)` resolves once that event was emitted.
 * @param gate absent: this host cannot make programs wait
 */
async function lease(t: ExecutionContext, cache: BlobCache, attempt = 1, connect = nobody, gate?: TestGate) {
  const folder = await scratch(t)
  const requester: { source: BlobSource | undefined } = { source: undefined }
  const events: SwarmEvent[] = []
  const failures: Error[] = []
  const waiting = new Map<string, PromiseWithResolvers<void>>()
  const emitted = (event: string): PromiseWithResolvers<void> => {
    const there = waiting.get(event) ?? Promise.withResolvers<void>()
    waiting.set(event, there)
    return there
  }
  const data = new LeaseData({
    lease: `j-0123456789abcdef/${attempt}`,
    job: 'j-0123456789abcdef',
    attempt,
    requester: 'requester',
    folder,
    name: '0123456789',
    privileged: {
      level: 'full',
      connect,
      makeGate: async (_name, _sandbox, events) => {
        if (gate === undefined) throw new Error('this kernel cannot do it')
        gate.events = events
        return gate
      }
    } as Pick<Privileged, 'level' | 'connect'> & Gate,
    sandbox: async () => {},
    bulk: { cache, dataSource: () => requester.source!, keptSource: () => requester.source! },
    clock: systemClock,
    emit: (event, fields) => {
      events.push({ event, ...fields })
      emitted(event).resolve()
    },
    onFailed: (error) => void failures.push(error)
  })
  await data.make()
  t.teardown(async () => await data.stop())
  const begin = (datasets: Dataset[], source: BlobSource): void => {
    requester.source = source
    data.begin(datasets)
  }
  return { data, begin, events, failures, emitted: async (event: string) => await emitted(event).promise }
}

const nobody: Privileged['connect'] = async () => await Promise.reject(new Error('nobody is there'))

async function hashed(t: ExecutionContext, files: Record<string, Uint8Array | string> = FILES): Promise<InPlaceSet> {
  return await (await library(t)).hash(await writeSet(await scratch(t), files))
}

test('complete files are linked from the cache, `.complete` comes last, and a second run fetches nothing', async (t) => {
  const cache = await cacheOf(t)
  const set = await hashed(t)
  const first = await lease(t, cache)
  const source = new GatedSource('requester', set)
  first.begin([datasetOf(set)], source)
  await first.emitted('data:complete')
  const seen = join(first.data.folder, 'corpus')
  for (const [path, content] of Object.entries(FILES)) {
    t.true((await readFile(join(seen, path))).equals(Buffer.from(content as Buffer)), path)
    const { mode, nlink } = await stat(join(seen, path))
    t.is(mode & 0o777, 0o644)
    t.is(nlink, 2, 'a link and not a copy')
  }
  for (const folder of ['', 'deep', 'deep/er']) t.is((await stat(join(seen, folder))).mode & 0o777, 0o755)
  await access(join(seen, '.complete'))
  const size = 2 * MIB + 6
  t.like(first.data.progress()[0], {
    name: 'corpus',
    haveBytes: size,
    fetchedBytes: size,
    cachedBytes: 0,
    state: 'complete'
  })
  await first.data.stop()

  const second = await lease(t, cache, 2)
  const asked = new GatedSource('requester', set)
  second.begin([datasetOf(set)], asked)
  await second.emitted('data:complete')
  t.deepEqual(asked.asked, [])
  t.like(second.data.progress()[0], { fetchedBytes: 0, cachedBytes: size, state: 'complete' })
})

const FIVE = Object.fromEntries(['a', 'b', 'c', 'd', 'e'].map((name, seed) => [name, noise(16 * MIB, seed)]))

test('all names and sizes are there before any byte, and a file that a program opens is fetched first', async (t) => {
  const gate = new TestGate()
  const set = await hashed(t, FIVE)
  const open = Promise.withResolvers<void>()
  const { data, begin, emitted } = await lease(t, await cacheOf(t), 1, nobody, gate)
  const source = new GatedSource('requester', set, async () => await open.promise)
  begin([datasetOf(set)], source)
  await data.ready(() => {})
  const folder = join(data.folder, 'corpus')
  t.deepEqual(await readdir(folder), Object.keys(FIVE))
  for (const name of await readdir(folder)) t.is((await stat(join(folder, name))).size, 16 * MIB)
  t.is(gate.held.size, 5)
  const inodeOf = async (path: string): Promise<number> => (await stat(path)).ino
  const last = [...gate.held].at(-1)!
  t.is(await inodeOf(last), await inodeOf(join(folder, 'e')), 'the file that the program sees is filled')
  gate.events?.onWanted(last)
  const whole = served(t, data, '/data/corpus/e?whole')
  open.resolve()
  t.is(await whole, 200)
  t.false(gate.held.has(last))
  t.true((await readFile(join(folder, 'e'))).equals(FIVE['e']!))
  await emitted('data:complete')
  const fileAt = source.asked.map((index) => set.sealed.chunks[index]!.file)
  t.true(fileAt.lastIndexOf(4) < fileAt.indexOf(2), `asked for in this order: ${fileAt.join(' ')}`)
  await yieldUntil(() => gate.end === 'open')
  t.deepEqual((await readdir(folder)).sort(), ['.complete', ...Object.keys(FIVE)])
})

test('where programs cannot wait for a file, they start once the whole set is there', async (t) => {
  const set = await hashed(t)
  const open = Promise.withResolvers<void>()
  const { data, begin, events } = await lease(t, await cacheOf(t))
  begin([datasetOf(set)], new GatedSource('requester', set, async () => await open.promise))
  let isReady = false
  const ready = data.ready(() => {}).then(() => (isReady = true))
  await yieldUntil(() => events.some(({ event }) => event === 'data:no-gate'))
  t.false(isReady)
  t.deepEqual(await readdir(data.folder), [])
  open.resolve()
  await ready
  for (const [path, content] of Object.entries(FILES))
    t.true((await readFile(join(data.folder, 'corpus', path))).equals(Buffer.from(content as Buffer)), path)
})

test('if the gate breaks, the lease fails for a reason of this provider; a stop ends the waits of programs', async (t) => {
  const gate = new TestGate()
  const set = await hashed(t)
  const { data, begin, failures } = await lease(t, await cacheOf(t), 1, nobody, gate)
  begin([datasetOf(set)], new GatedSource('requester', set, () => new Promise(() => {})))
  await data.ready(() => {})
  gate.events?.onBroken()
  t.is(endCauseOfDataError(failures[0]!), EndCause.preparing)
  data.endWaits(0)
  await yieldUntil(() => gate.end === 'refused')
  t.pass()
})

test('if the requester is away, the download goes on later and fetches only what is missing', async (t) => {
  const cache = await cacheOf(t)
  const set = await hashed(t)
  const { data, begin, failures, emitted } = await lease(t, cache)
  const requester = { isAway: true, asks: 0 }
  const source = new GatedSource('requester', set, async (index) => {
    if (!requester.isAway || index === 0) return
    await yieldUntil(() => (data.progress()[0]?.haveBytes ?? 0) > 0)
    requester.asks += 1
    throw new BlobError(BlobErrorCode.cut, 'requester: the connection broke')
  })
  begin([datasetOf(set)], source)
  const waiting = served(t, data, '/data/corpus/deep/er/b.bin')
  await yieldUntil(() => requester.asks > 6)
  requester.isAway = false
  t.is(await waiting, 200)
  await emitted('data:complete')
  t.deepEqual(failures, [])
  t.is(source.asked.filter((index) => index === 0).length, 1, 'a chunk that is here is not fetched again')
})

test('a requester that is away is waited for, even before it has sent the list of files', async (t) => {
  const cache = await cacheOf(t)
  const set = await hashed(t)
  const { begin, failures, emitted } = await lease(t, cache)
  const source = new GatedSource('requester', set)
  let asks = 0
  source.manifest = async () => {
    if (++asks <= 5) throw new BlobError(BlobErrorCode.cut, 'requester: nobody answers')
    return set.sealed.bytes
  }
  begin([datasetOf(set)], source)
  await Promise.race([emitted('data:complete'), emitted('data:failed')])
  t.deepEqual(failures, [])
})

test('a member that sent corrupt data is not asked again, and the requester is still waited for', async (t) => {
  const set = await hashed(t, { 'a.bin': noise(100, 1) })
  const { data, begin, events, failures, emitted } = await lease(t, await cacheOf(t))
  let asks = 0
  const away = new GatedSource('requester', set, async () => {
    if (++asks <= 6) throw new BlobError(BlobErrorCode.cut, 'requester: the connection broke')
  })
  const lie = {
    manifest: async () => set.sealed,
    bitfield: () => set.bitfield(),
    read: async () => new Uint8Array(100)
  }
  const liar = new GatedSource('mallory', lie)
  begin([datasetOf(set)], away)
  data.addSource(liar)
  await Promise.race([emitted('data:complete'), emitted('data:failed')])
  t.deepEqual(failures, [])
  t.deepEqual(liar.asked, [0])
  t.is(events.filter(({ event }) => event === 'transfer:liar').length, 1)
})

test('members fetch from each other, and only with the bearer of the attempt', async (t) => {
  const set = await hashed(t)
  const first = await lease(t, await cacheOf(t))
  first.begin([datasetOf(set)], new GatedSource('requester', set))
  await first.emitted('data:complete')
  const jobApi = new JobApiServer({ bearer: () => 'secret' }).add(first.data.meshRoute)
  const listener = createServer().listen(0, '127.0.0.1')
  await new Promise((resolve) => listener.once('listening', resolve))
  jobApi.serve(listener)
  t.teardown(() => jobApi.close())
  const { port } = listener.address() as { port: number }
  const called: string[] = []
  const connect = async (name: string, at: number, host?: string): Promise<Socket> => {
    called.push(`${name} ${host}:${at}`)
    const socket = createConnection(port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }
  const second = await lease(t, await cacheOf(t), 1, connect)
  const away = new GatedSource('requester', set, async () => {
    throw new BlobError(BlobErrorCode.cut, 'requester: the connection broke')
  })
  second.begin([datasetOf(set)], away)
  second.data.addMembers([{ peer: 'first', address: '100.64.0.1' }], () => ({ authorization: 'Bearer secret' }))
  await second.emitted('data:complete')
  t.like(second.data.progress()[0], { fromMembersBytes: set.sealed.sizeBytes })
  t.is(called[0], '0123456789 100.64.0.1:20081')
  const url = `http://127.0.0.1:${port}/blob`
  const headers = { authorization: 'Bearer secret' }
  t.is((await fetch(`${url}/${set.sealed.digest}/have`)).status, 401)
  t.is((await fetch(`${url}/${set.sealed.digest}/have`, { headers })).status, 200)
  t.is((await fetch(`${url}/${'0'.repeat(64)}/have`, { headers })).status, 404, 'only the data sets of the job')
})

test('a changed file or wrong bytes fail the lease with a message that names data set, file and source', async (t) => {
  const set = await hashed(t)
  await writeFile(join(set.root, 'deep/er/b.bin'), noise(MIB, 9))
  const changed = await lease(t, await cacheOf(t))
  changed.begin([datasetOf(set)], new GatedSource('requester', set))
  await changed.emitted('data:failed')
  t.regex(changed.failures[0]?.message ?? '', /^dataset corpus: .*deep\/er\/b\.bin changed while it was read/)
  t.like(changed.data.progress()[0], { state: 'failed' })
  await t.throwsAsync(access(join(changed.data.folder, 'corpus', '.complete')))

  const honest = await hashed(t)
  const lie = {
    manifest: async () => honest.sealed,
    bitfield: () => honest.bitfield(),
    read: async (index: number) => new Uint8Array(honest.sealed.chunks[index]!.length)
  }
  const deceived = await lease(t, await cacheOf(t))
  deceived.begin([datasetOf(honest)], new GatedSource('mallory', lie))
  await deceived.emitted('data:failed')
  t.regex(deceived.failures[0]?.message ?? '', /^dataset corpus: .*mallory sent corrupt data/)
  const evidence = deceived.events.find(({ event }) => event === 'transfer:liar')
  t.like(evidence, { peer: 'mallory', sha256: honest.sealed.digest })
})

test('a full cache and a list of files with another size than agreed fail the lease', async (t) => {
  const set = await hashed(t)
  const full = await lease(t, await cacheOf(t, MIB))
  full.begin([datasetOf(set)], new GatedSource('requester', set))
  await full.emitted('data:failed')
  t.like(full.failures[0], { code: 'ERR_DATA_FULL' })
  t.regex(full.failures[0]?.message ?? '', /dataset corpus: cache full: 3 MiB more would exceed the limit of 1 MiB/)
  const wrong = await lease(t, await cacheOf(t))
  wrong.begin([{ ...datasetOf(set), sizeBytes: 5 }], new GatedSource('requester', set))
  await wrong.emitted('data:failed')
  t.regex(wrong.failures[0]?.message ?? '', /dataset corpus: it has \d+ bytes, but 5 were agreed/)
})

test('a full disk is a problem of the provider, so another one is tried', async (t) => {
  const cache = await cacheOf(t)
  const set = await hashed(t)
  const full = await lease(t, cache)
  const blob = await cache.hold(set.sealed, 'other', 'requester')
  blob.write = async () => await Promise.reject(new BlobError(BlobErrorCode.diskFull, 'not enough disk space'))
  full.begin([datasetOf(set)], new GatedSource('requester', set))
  await full.emitted('data:failed')
  t.is(endCauseOfDataError(full.failures[0]!), EndCause.preparing)
})

test('a stop ends downloads without a failure, and allows the cache to remove the data', async (t) => {
  const cache = await cacheOf(t)
  const set = await hashed(t)
  const { data, begin, failures, events } = await lease(t, cache)
  const source = new GatedSource('requester', set, () => new Promise(() => {}))
  begin([datasetOf(set)], source)
  const waiting = served(t, data, '/data/corpus/a.bin')
  await yieldUntil(() => source.asked.length > 0)
  t.false(await cache.remove(set.sealed.digest), 'held')
  await data.stop()
  t.is(await waiting, 502)
  t.deepEqual(failures, [])
  t.is(events.at(-1)?.event, 'data:stopped')
  t.true(await cache.remove(set.sealed.digest))
})

/** Sends a request to the lease's route and returns the status. `onArrived` is called when the route has the request. */
async function served(t: ExecutionContext, data: LeaseData, path: string, onArrived = () => {}): Promise<number> {
  const { createServer } = await import('node:http')
  const { JobApiRefusal } = await import('../../../files/job-api/route.ts')
  const server = createServer((request, response) => {
    Promise.resolve(data.route.handle(request, response)).catch((error: unknown) => {
      response.writeHead(error instanceof JobApiRefusal ? error.status : 500).end()
    })
    onArrived()
  }).listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await new Promise((resolve) => server.once('listening', resolve))
  const { port } = server.address() as { port: number }
  const method = path.includes('?') ? 'HEAD' : 'GET'
  return (await fetch(`http://127.0.0.1:${port}${path}`, { method })).status
}

/** Lets the event loop run until a condition holds. */
async function yieldUntil(isDone: () => boolean): Promise<void> {
  while (!isDone()) await new Promise((resolve) => void setImmediate(resolve))
}
