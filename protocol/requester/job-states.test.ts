import test from 'ava'
import { reachable } from '../_transitions.ts'
import { JOB_TRANSITIONS, JobState, nextJobState } from './job-states.ts'
import { createContext } from './options.ts'
import { phaseMs } from './phases.ts'
import { initialRequester } from './state.ts'
import { Script, sha256 } from './_script.ts'

const states = Object.values(JobState)

test('the table is frozen', (t) => {
  t.true(Object.isFrozen(JOB_TRANSITIONS))
  t.true(states.every((state) => Object.isFrozen(JOB_TRANSITIONS[state])))
})

test('every other state has a transition to ended, and ended has none', (t) => {
  for (const state of states) t.is(nextJobState(state, 'end'), state === 'ended' ? undefined : 'ended')
  t.deepEqual(Object.keys(JOB_TRANSITIONS.ended), [])
})

test('every state can be reached from waiting', (t) => {
  t.deepEqual(reachable(JOB_TRANSITIONS, 'waiting'), states.toSorted())
})

test('a job whose result is being fetched never runs again', (t) => {
  t.deepEqual(reachable(JOB_TRANSITIONS, 'fetching'), ['ended', 'fetching'])
})

test('every state has a finite time limit', (t) => {
  const job = new Script().offered(['p1']).job()
  const context = createContext({ self: 'me', hash: sha256, commitDigest: () => '' })
  for (const state of states) {
    const ms = phaseMs(initialRequester(), { ...job, state }, context, 0)
    t.true(Number.isSafeInteger(ms) && ms >= 0, `${state}: ${ms}`)
  }
})
