import test from 'ava'
import { samples } from '../messages/_samples.ts'
import type { JobOffer } from '../messages/messages.ts'
import { responderFilter, estimateNodes, oneInFor } from './answers.ts'

const offer = samples.jobOffer as JobOffer
const providers = Array.from({ length: 10_000 }, (_, at) => `n${at}`)

test('in a large network only some providers shall answer, but far more than are needed; in a small or unknown one all', (t) => {
  for (const known of [0, 1, 100, 127]) t.is(oneInFor(1, known), 0, `${known}`)
  t.is(oneInFor(1, 10_000), 156)
  t.is(oneInFor(8, 10_000), 156)
  t.is(oneInFor(100, 10_000), 12)
  t.is(oneInFor(1_000, 10_000), 0)
})

test('about one in oneIn providers answers; repeats of an offer select the same ones, the next attempt others', (t) => {
  const some = (attempt: number): string[] => providers.filter(responderFilter({ ...offer, attempt, oneIn: 100 }))
  const first = some(1)
  const second = some(2)
  for (const { length } of [first, second]) t.true(length > 60 && length < 140, `${length}`)
  t.true(first.filter((peer) => second.includes(peer)).length < 10)
  t.deepEqual(some(1), first)
  for (const oneIn of [0, 1]) t.true(providers.every(responderFilter({ ...offer, oneIn })))
})

test('the distance of the nearest peers gives the number of nodes', (t) => {
  t.is(estimateNodes(20, 1), 20)
  t.is(estimateNodes(20, 0.0019), 10_001)
})
