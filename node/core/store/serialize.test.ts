import { deserialize, serialize } from 'node:v8'
import test from 'ava'
import { createPeer } from '../../../protocol/peer.ts'
import { sha256 } from '../../../protocol/requester/_script.ts'
import { manyJobs, stateWith } from '../../jobs/running/_many-jobs.ts'
import { serializeInSlices } from './serialize.ts'

const initial = createPeer({ self: 'me', hash: sha256, commitDigest: () => '' }).initial()

/** What is read again after it was written in as many slices as possible. */
const written = async (value: unknown): Promise<unknown> =>
  deserialize(Buffer.concat(await serializeInSlices(value, 0)))

test('a state that was written in slices reads back as if it was written at once', async (t) => {
  const shared = { key: Uint8Array.of(1, 2), none: undefined, text: 'ü€😀', list: [1.5, -0, Number.NaN, null, true] }
  const row = { a: shared, b: shared, deep: { c: [shared, shared.key, shared.key], buffer: Buffer.from('x') } }
  const odd = JSON.parse('{"__proto__": {"a": 1}, "": 2, "€": 3, "-1": 4}')
  const more = { odd, big: 2n ** 70n, deep: { odd, bytes: Buffer.alloc(70_000, 5) } }
  const table = { leases: { 'j-1/1': row, 'j-2/1': row, 3: shared, more }, empty: {}, epoch: 1_795_449_221_070 }
  const value = { position: { seq: 7, hash: Buffer.alloc(32, 9) }, state: { provider: { table, again: table } }, odd }
  t.deepEqual(await written(value), deserialize(serialize(value)))
  const jobs = { position: value.position, state: stateWith(initial, manyJobs('settled', 20)) }
  t.true((await serializeInSlices(jobs, 0)).length > 20)
  t.deepEqual(await written(jobs), deserialize(serialize(jobs)))
  for (const plain of [undefined, 0, 'text', [], { a: 1 }]) t.deepEqual(await written(plain), plain)
})

test('a state with more than plain data is written at once', async (t) => {
  const date = new Date(0)
  const value = { state: { jobs: { a: { b: { c: new Map([['d', date]]), again: date } } } } }
  t.is((await serializeInSlices(value, 0)).length, 1)
  t.deepEqual(await written(value), value)
  await t.throwsAsync(serializeInSlices({ a: () => {} }), { message: /could not be cloned/ })
})

test('other work goes on while a large state is written', async (t) => {
  const jobs = stateWith(initial, manyJobs('settled', 50))
  let ticks = 0
  const timer = setInterval(() => ticks++, 0)
  await serializeInSlices(jobs, 0)
  clearInterval(timer)
  t.true(ticks >= 3, `${ticks}`)
})
