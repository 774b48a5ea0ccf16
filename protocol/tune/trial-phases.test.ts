import test from 'ava'
import { reachable } from '../_transitions.ts'
import { isOver, nextTrialPhase, TrialPhase, TRIAL_TRANSITIONS } from './trial-phases.ts'

const phases = Object.values(TrialPhase)

test('every phase of a trial can be reached', (t) => {
  t.deepEqual(reachable(TRIAL_TRANSITIONS, TrialPhase.asked), phases.toSorted())
})

test('a trial that is not over can be stopped, and can fail', (t) => {
  for (const phase of phases.filter((one) => !isOver(one)))
    t.deepEqual([nextTrialPhase(phase, 'stop'), nextTrialPhase(phase, 'fail')], ['stopped', 'failed'], phase)
})

test('only a retry changes a trial that is over, and nothing changes a completed one', (t) => {
  const events = phases.filter(isOver).flatMap((phase) => Object.keys(TRIAL_TRANSITIONS[phase]))
  t.deepEqual(new Set(events), new Set(['retry']))
  t.deepEqual(reachable(TRIAL_TRANSITIONS, TrialPhase.completed), [TrialPhase.completed])
})
