import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { streamPair } from '@libp2p/utils'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { scratch } from '../data/_sets.ts'
import { type ChangeRequest, type StorageRequest, StreamReader } from '../transfer/wire.ts'
import { entryOf, save } from './_checkpoints.ts'
import { PROGRAM_STORAGE } from './room.ts'
import { StorageService } from './service.ts'

const JOB = 'j-0123456789abcdef'
const { signal } = new AbortController()

/** A requester that also holds its job's storage, and whose streams lead back to itself. */
async function open(t: ExecutionContext, onRequest = (): void => {}) {
  const clock = { ...systemClock, now: 0, monoMs: () => clock.now }
  const served: Array<Promise<void>> = []
  const openStream = async () => {
    const [near, far] = await streamPair()
    served.push(
      new StreamReader(far).json().then(async (json) => {
        const request = json as StorageRequest | ChangeRequest
        onRequest()
        await (request.kind === 'change'
          ? service.serveChange(far, request, signal)
          : service.serve(far, request, 'me', signal))
      })
    )
    return near
  }
  const service: StorageService = new StorageService({
    self: 'me',
    room: PROGRAM_STORAGE,
    config: { dataDir: await scratch(t), network: 'lab', storageMib: 1, savedMib: 1, retentionMs: 1e9 },
    clock,
    network: { openStream },
    sign: (bytes) => bytes,
    verify: (peer, bytes, signature) => peer === 'me' && Buffer.from(bytes).equals(signature)
  })
  const store = await service.stores.acquire(JOB, { requester: 'me', retentionMs: 1e9 })
  t.teardown(async () => {
    service.stop()
    await service.stores.release(JOB)
  })
  await save(store, 'a')
  await save(store, 'bb')
  return { service, store, clock, served }
}

test('the requester gets the list of checkpoints unless it has this version, and its progress is tracked', async (t) => {
  const { service, clock, served } = await open(t)
  const source = service.source('me', JOB, 1)
  for (const [have, count] of [
    [undefined, 2],
    [{ attempt: 0, seq: 1 }, 2],
    [{ attempt: 1, seq: 2 }, 2],
    [{ attempt: 0, seq: 2 }, 0]
  ] as const)
    t.is((await source.index('holder', signal, have)).entries.length, count)
  t.is(await text(await source.object('holder', entryOf('bb').sha256, signal)), 'bb')
  await Promise.all(served)
  clock.now = 30
  t.is(service.sentBytes, 2)
  t.deepEqual(service.copied(JOB), { changes: 2, silentMs: 30 })
  service.forgetCopied(JOB)
  t.is(service.copied(JOB), undefined)
})

test('a copy that yields gets a whole object in slices', async (t) => {
  const { service, store, served } = await open(t)
  const content = 'abc'.repeat(256 * 1024)
  const { sha256, sizeBytes } = await store.receive(Readable.from([Buffer.from(content)]), 1e7)
  await store.apply({ op: 'put', entry: { key: 'large', sha256, sizeBytes, at: 1 } })
  t.true((await text(await service.source('me', JOB, 1, true).object('holder', sha256, signal))) === content)
  t.true(served.length > 1)
})

test('a long poll ends at a change or after a while, and the requester counts as present meanwhile', async (t) => {
  let arrival = Promise.withResolvers<void>()
  const { service, store, clock, served } = await open(t, () => arrival.resolve())
  const poll = async (seen = store.version) => {
    arrival = Promise.withResolvers<void>()
    const answer = service.awaitChange('holder', { job: JOB, attempt: 1, seen }, signal)
    await arrival.promise
    return { answer }
  }
  await service.source('me', JOB, 1).index('holder', signal, store.version)
  await Promise.all(served)
  t.true(await (await poll({ attempt: 0, seq: 1 })).answer)

  clock.now = 40_000
  const unchanged = await poll()
  t.deepEqual(service.copied(JOB), { changes: 2, silentMs: 0 })
  clock.now += 15_000
  t.false(await unchanged.answer)

  const changed = await poll()
  await save(store, 'ccc')
  t.true(await changed.answer)
  t.is(service.copied(JOB)?.changes, 2, 'a long poll confirms no copy')
})

test('a ticket is valid for one peer, job and attempt', async (t) => {
  const { service, store } = await open(t)
  await store.reset(store.version, [entryOf('lost')])
  const [stream] = await streamPair()
  const ticket = service.ticket('member', JOB, 2)
  for (const [from, changes, code] of [
    ['stranger', {}, 'refused'],
    ['member', { attempt: 3 }, 'refused'],
    ['member', { job: 'j-other' }, 'refused'],
    ['member', { ticket: service.ticket('member', 'j-other', 2) }, 'refused'],
    ['member', {}, 'gone']
  ] as const) {
    const request: StorageRequest = {
      kind: 'storage',
      job: JOB,
      attempt: 2,
      sha256: entryOf('lost').sha256,
      ticket,
      ...changes
    }
    await t.throwsAsync(service.serve(stream, request, from, signal), { code })
  }
  t.is(service.copied(JOB), undefined, "a member's request is not the requester's copy")
})

test("a delivered result takes only another requester's default backup with it", async (t) => {
  const { service } = await open(t)
  for (const [requester, kind, stays] of [
    ['anna', 'default', false],
    ['anna', undefined, true],
    ['me', 'default', true]
  ] as const) {
    const job = `${requester}-${kind}`
    await save(await service.stores.acquire(job, { requester, retentionMs: 1e9, kind }), 'a')
    await service.stores.release(job)
    await service.forgetDefault(job)
    t.is((await service.stores.note(job)) !== undefined, stays, job)
  }
})
