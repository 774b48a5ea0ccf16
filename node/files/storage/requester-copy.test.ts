import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { install } from '@sinonjs/fake-timers'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { DiskStore } from './disk-store.ts'
import { StoreRegistry } from './store-registry.ts'
import { EventLog } from '../../core/events/events.ts'
import { TransferError, TransferErrorCode } from '../transfer/errors.ts'
import { RequesterCopies, type RequesterCopiesOptions } from './requester-copy.ts'

const JOB = 'j-00112233445566aa'
const COPY_EVERY_MS = 20

/** A provider's store, this node's stores, and the copies between them. */
async function setUp(t: ExecutionContext, options: Partial<RequesterCopiesOptions> = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-copies-'))
  const theirs = await DiskStore.open(join(dir, 'theirs'))
  const stores = new StoreRegistry(join(dir, 'mine'), systemClock)
  const events = new EventLog({ file: undefined, node: 'me', clock: systemClock })
  const asked: string[] = []
  /** Counts the requests for objects since the provider left. */
  const left = { isGone: false, asked: 0 }
  const source = () => ({
    index: async (holder: string) => {
      asked.push(holder)
      return { version: theirs.version, entries: theirs.entries() }
    },
    object: async (_: string, sha256: string) => {
      if (left.isGone) throw new Error(`gone, asked ${++left.asked} times`)
      return Readable.from([await readAll(theirs.path(sha256))])
    }
  })
  const storages = { stores, maxBytes: 1e6, source }
  const onlyProvider = (job: string): string | undefined => (job === JOB ? 'provider' : undefined)
  const copies = new RequesterCopies({
    self: 'me',
    storages,
    events,
    onlyProvider,
    copyEveryMs: COPY_EVERY_MS,
    openEveryMs: 0,
    ...options
  })
  t.teardown(async () => {
    await copies.stop()
    await theirs.close()
    rmSync(dir, { recursive: true })
  })
  const put = async (key: string, text: string) => {
    const received = await theirs.receive(Readable.from([Buffer.from(text)]), 1e6)
    const { sha256, sizeBytes } = received
    await theirs.apply({ op: 'put', entry: { key, sha256, sizeBytes, at: 1 } })
    await received.release()
  }
  const progress = (job = JOB) => events.emit({ event: 'job:progress', job, attempt: 1, peer: 'provider' })
  const copied = () => {
    const { promise, resolve } = Promise.withResolvers<void>()
    const stop = events.subscribe((event) => event.event === 'storage:copied' && (stop(), resolve()))
    return promise
  }
  /** Stores a file at the provider, reports progress, and waits for the copy. */
  const copy = async (text: string) => {
    await put('swarm-trial/checkpoint', text)
    const next = copied()
    progress()
    await next
  }
  const kept = async () =>
    await stores.withStore(JOB, async (store) => {
      const entry = store.get('swarm-trial/checkpoint')
      return { version: store.version, text: String(await readAll(store.path(entry?.sha256 ?? ''))) }
    })
  return { events, stores, copies, asked, left, put, progress, copied, copy, kept }
}

async function readAll(path: string): Promise<Buffer> {
  return await (await import('node:fs/promises')).readFile(path)
}

test('the storage of a job on one provider is copied at each report, and the copy is deleted when the job ends', async (t) => {
  const { events, stores, copies, copy, kept } = await setUp(t)
  await copy('one')
  t.like(await stores.note(JOB), { kind: 'copy' })
  await copy('two')
  t.deepEqual(await kept(), { version: { attempt: 0, seq: 2 }, text: 'two' })
  events.emit({ event: 'job:ended', job: JOB })
  await copies.stop()
  t.is(await kept(), undefined)
})

test('the previous copy stays as it was if the provider leaves during the next one', async (t) => {
  const { copies, left, put, progress, copy, kept } = await setUp(t)
  await copy('one')
  await put('swarm-trial/checkpoint', 'two')
  left.isGone = true
  progress()
  while (left.asked < 3) await delay(20)
  await copies.stop()
  t.deepEqual(await kept(), { version: { attempt: 0, seq: 1 }, text: 'one' })
})

test('a default backup that would not leave room on the disk is not copied, and the older one stays', async (t) => {
  const refused = Promise.withResolvers<number[]>()
  const hasRoom = async (newBytes: number, bytes: number): Promise<boolean> => {
    if (bytes > 3) refused.resolve([newBytes, bytes])
    return bytes <= 3
  }
  const { events, copies, put, copied, kept } = await setUp(t, { defaultBackup: () => ({ afterMs: 0, hasRoom }) })
  await put('swarm-trial/checkpoint', 'one')
  const first = copied()
  events.emit({ event: 'job:started', job: JOB, attempt: 1 })
  await first
  await put('more', 'large')
  t.deepEqual(await refused.promise, [5, 8])
  await copies.stop()
  t.deepEqual(await kept(), { version: { attempt: 0, seq: 1 }, text: 'one' })
})

test('a copy that has lost its place on this disk is made again, although nothing has changed', async (t) => {
  const { stores, copy, copied, progress, kept } = await setUp(t)
  await copy('one')
  while ((await stores.note(JOB)) !== undefined) await stores.forget(JOB)
  const next = copied()
  progress()
  await next
  t.is((await kept())?.text, 'one')
})

for (const [when, begin] of [
  ['', { event: 'job:started' }],
  [' also after a restart of this node', { event: 'job:resumed', state: 'running' }]
] as const)
  test(`the storage of a program that never reports is copied too${when}`, async (t) => {
    const { events, put, copied, kept } = await setUp(t)
    await put('swarm-trial/checkpoint', 'one')
    const first = copied()
    events.emit({ ...begin, job: JOB, attempt: 1 })
    await first
    t.is((await kept())?.text, 'one')
  })

test.serial('a program that stores nothing for a long time is still asked each minute', async (t) => {
  const clock = install({ toFake: ['setInterval', 'clearInterval'] })
  t.teardown(() => clock.uninstall())
  const { events, copies, asked, put, kept } = await setUp(t)
  const passInterval = async (): Promise<void> => {
    clock.tick(COPY_EVERY_MS)
    await copies.settled(JOB)
  }
  events.emit({ event: 'job:started', job: JOB, attempt: 1, driver: 'provider' })
  for (let round = 0; round < 40; round++) await passInterval()
  t.is(asked.length, 40)
  await put('swarm-trial/checkpoint', 'one')
  await passInterval()
  t.like(await kept(), { text: 'one' })
})

/** A running job with a long poll that the test answers, and intervals that it lets pass. */
async function withLongPoll(t: ExecutionContext) {
  const clock = install({ toFake: ['setInterval', 'clearInterval'] })
  t.teardown(() => clock.uninstall())
  const polls: Array<PromiseWithResolvers<boolean> & { signal: AbortSignal }> = []
  const parts = await setUp(t, {
    openEveryMs: Infinity,
    awaitChange: async (_holder, _request, signal) => {
      const poll = { ...Promise.withResolvers<boolean>(), signal }
      polls.push(poll)
      return await poll.promise
    }
  })
  const pass = async (intervals: number): Promise<void> => {
    for (let round = 0; round < intervals; round++) {
      await new Promise((resolve) => setImmediate(resolve))
      await parts.copies.settled(JOB)
      clock.tick(COPY_EVERY_MS)
    }
    await parts.copies.settled(JOB)
  }
  parts.events.emit({ event: 'job:started', job: JOB, attempt: 1 })
  await pass(5)
  return { ...parts, polls, pass }
}

test.serial('a long poll replaces the requests until a change, which is copied and confirmed', async (t) => {
  const { events, copies, asked, polls, pass, put, kept } = await withLongPoll(t)
  polls[0]?.resolve(false)
  await pass(5)
  t.deepEqual([asked.length, polls.length], [1, 2])
  await put('swarm-trial/checkpoint', 'one')
  polls[1]?.resolve(true)
  await pass(5)
  t.like(await kept(), { text: 'one' })
  t.deepEqual([asked.length, polls.length], [3, 3])
  events.emit({ event: 'job:ended', job: JOB })
  await copies.settled(JOB)
  t.true(polls[2]?.signal.aborted, "the job's end does not wait for the poll")
})

test.serial('a long poll that was cut is followed by a request, and tried again', async (t) => {
  const { polls, pass, put, kept } = await withLongPoll(t)
  await put('swarm-trial/checkpoint', 'one')
  polls[0]?.reject(new TransferError(TransferErrorCode.cut, 'no'))
  await pass(5)
  t.like(await kept(), { text: 'one' })
  t.is(polls.length, 2)
})

test('other jobs are not copied, and a job that stores nothing is asked less and less often', async (t) => {
  const { copies, asked, progress } = await setUp(t)
  progress('j-ffffffffffffffff')
  for (let at = 0; at < 40; at++) {
    progress()
    await new Promise((resolve) => setImmediate(resolve))
  }
  await copies.stop()
  t.true(asked.length >= 2 && asked.length <= 8, `asked ${asked.length} times`)
})
