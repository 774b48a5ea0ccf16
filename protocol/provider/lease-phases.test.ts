import test from 'ava'
import { reachable } from '../_transitions.ts'
import { COPY_TRANSITIONS, GANG_TRANSITIONS, TUNNEL_TRANSITIONS } from './gang-phases.ts'
import { isLive, LeasePhase, LEASE_TRANSITIONS, takesUnits } from './lease-phases.ts'

const after = (phase: LeasePhase): LeasePhase[] => reachable(LEASE_TRANSITIONS, phase) as LeasePhase[]

for (const [name, table, starts, end] of [
  ['lease', LEASE_TRANSITIONS, ['held'], 'forgotten'],
  ['tunnel', TUNNEL_TRANSITIONS, ['waiting', 'offering'], 'up'],
  ['gang', GANG_TRANSITIONS, ['forming'], 'forgotten'],
  ['copy', COPY_TRANSITIONS, ['fetching'], 'dropped']
] as const) {
  test(`every phase of a ${name} can be reached, and none is a dead end`, (t) => {
    const reached = new Set(starts.flatMap((start) => reachable(table, start)))
    t.deepEqual([...reached].sort(), Object.keys(table).sort())
    for (const phase of Object.keys(table)) t.true(reachable(table, phase).includes(end), phase)
    t.deepEqual(reachable(table, end), [end])
  })
}

test('a stop overtakes a start: a stopping lease never works again', (t) => {
  t.deepEqual(after(LeasePhase.stopping).filter(isLive), [])
})

test('a lease that has released its units never takes them again', (t) => {
  const released = Object.values(LeasePhase).filter((phase) => !takesUnits(phase))
  t.deepEqual(released.flatMap(after).filter(takesUnits), [])
})

test('a live lease keeps its units until its work has stopped', (t) => {
  for (const phase of Object.values(LeasePhase).filter(isLive))
    t.true(Object.values<LeasePhase>(LEASE_TRANSITIONS[phase]).every(takesUnits), phase)
})
