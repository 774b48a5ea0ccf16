import { mkdtemp, rm } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { MeshRequest } from '../job-api/mesh-agent.ts'
import type { StorageOp } from './entry.ts'
import { Replicas } from './replicas.ts'
import { DiskStore } from './disk-store.ts'

const OP: StorageOp = { op: 'delete', key: 'run/1.pt', deep: false }
const VERSION = { attempt: 1, seq: 0 }
const RETRIED_AFTER_MS = 31_000

/** Another member. `answer` handles its requests; changes and pings are counted. */
interface Member {
  answer: (request: MeshRequest) => Promise<Readable | void>
  changes: number
  pings: number
}

const accept = async (): Promise<void> => {}
const refuse = async (): Promise<void> => {
  throw Object.assign(new Error('nothing took a connection'), { code: 'ECONNREFUSED' })
}
/** A host that is gone: no answer comes until the request is aborted. */
const hang = async ({ signal }: MeshRequest): Promise<void> => {
  const { promise, reject } = Promise.withResolvers<undefined>()
  signal?.addEventListener('abort', () => reject(new Error('ended')))
  await promise
}

const EMPTY = { version: VERSION, entries: () => [], has: () => false, missing: () => [] } as unknown as DiskStore

/** `Replicas` with one other member, under a clock that only `advance` moves. */
function open(
  t: ExecutionContext,
  store = EMPTY
): {
  member: Member
  replicas: Replicas
  advance: (ms: number) => void
  events: string[]
} {
  const member: Member = { answer: accept, changes: 0, pings: 0 }
  const events: string[] = []
  const stopping = new AbortController()
  t.teardown(() => stopping.abort())
  let mono = 0
  const ask = async (_: string, request: MeshRequest): Promise<IncomingMessage> => {
    if (request.body === undefined) member.pings++
    else member.changes++
    const body = (await member.answer(request)) ?? Readable.from([Buffer.from(JSON.stringify(VERSION))])
    return Object.assign(body, { statusCode: 200 }) as unknown as IncomingMessage
  }
  const replicas = new Replicas({
    store,
    agent: { ask },
    members: [{ peer: 'other', address: 'other' }],
    path: '/replica',
    clock: { monoMs: () => mono, wallMs: () => mono },
    signal: stopping.signal,
    emit: (event) => events.push(event)
  })
  return { member, replicas, advance: (ms) => void (mono += ms), events }
}

test('a member that had the copy and refuses a connection is given up at once', async (t) => {
  const { member, replicas, events } = open(t)
  t.true(await replicas.apply(OP))
  Object.assign(member, { answer: refuse, changes: 0 })
  t.false(await replicas.apply(OP))
  t.is(member.changes, 1)
  t.deepEqual(events, ['storage:replica', 'storage:replica-lost'])
})

test('a member whose job API is not open yet is asked until it is', async (t) => {
  const { member, replicas } = open(t)
  member.answer = async () => (member.changes > 2 ? await accept() : await refuse())
  t.true(await replicas.apply(OP))
})

test('a change does not wait for a lost member, not even if it is being sent to it', async (t) => {
  const { member, replicas, advance } = open(t)
  t.true(await replicas.apply(OP))
  Object.assign(member, { answer: hang, changes: 0 })
  const applied = replicas.apply(OP)
  replicas.lost('other')
  t.false(await applied)
  const { changes } = member
  advance(RETRIED_AFTER_MS)
  t.false(await replicas.apply(OP))
  t.is(member.changes, changes, 'it gets no more requests')
})

test('pings give up a silent member, and it is used again once it answers', async (t) => {
  const { member, replicas, advance, events } = open(t)
  t.true(await replicas.apply(OP))
  Object.assign(member, { answer: hang, changes: 0 })
  advance(11_000)
  while (!events.includes('storage:replica-lost')) await delay(20)
  advance(RETRIED_AFTER_MS)
  t.false(await replicas.apply(OP))
  t.is(member.changes, 0, 'only pings find out whether it is back')
  Object.assign(member, { answer: accept, pings: 0 })
  while (member.pings < 2) await delay(20)
  t.true(await replicas.apply(OP))
})

test('an answer that is too large does not keep its connection', async (t) => {
  const { member, replicas } = open(t)
  const large = Readable.from(Array.from({ length: 10 }, () => Buffer.alloc(2 ** 20)))
  member.answer = async () => large
  t.false(await replicas.replicate())
  t.true(large.destroyed)
})

test('a file that a program sends a second time is not sent to the other member again', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-replicas-'))
  const store = await DiskStore.open(dir)
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const { member, replicas } = open(t, store)
  const files: string[] = []
  member.answer = async ({ method, path }) => void (method === 'PUT' && files.push(path))
  const { sha256, sizeBytes } = await store.receive(Readable.from([Buffer.from('weights')]), 1e6)
  const op: StorageOp = { op: 'put', entry: { key: 'run/1.pt', sha256, sizeBytes, at: 1 } }
  t.true(await replicas.apply(op))
  await store.apply(op)
  t.true(await replicas.apply(op))
  t.deepEqual(files, [`/replica/object/${sha256}`])
})
