import test from 'ava'
import type { Replica } from './replica.ts'
import { busyFirst } from './replica-set.ts'

test('a queued replica is removed before a younger one that is loading', (t) => {
  const replicas = [false, true].map((isPlaced) => ({ isPlaced, load: { inFlightCount: 0 } }) as unknown as Replica)
  t.like(busyFirst(replicas), [{ isPlaced: true }, { isPlaced: false }])
})
