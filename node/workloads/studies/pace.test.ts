import test from 'ava'
import { PLAN } from '../../../protocol/tune/_simulate.ts'
import { applyStudy, EMPTY_STUDY, type StudyRecord } from '../../../protocol/tune/study.ts'
import { TrialPace } from './pace.ts'

/** A study without early stopping, with one trial that took 10 steps at each of two providers. */
function studied(secondsByProvider: Record<string, number>) {
  const pace = new TrialPace()
  let study = EMPTY_STUDY
  const add = (atS: number, record: StudyRecord) => {
    study = applyStudy(study, record)
    pace.note(atS * 1000, record)
  }
  const begin = (atS: number, trial: number, provider: string) => {
    add(atS, { type: 'trial/asked', trial, params: {} })
    add(atS, { type: 'trial/started', trial, job: `j-${trial}` })
    add(atS, { type: 'trial/placed', trial, providers: [provider] })
  }
  const report = (atS: number, trial: number, step: number) =>
    add(atS, { type: 'trial/reported', trial, attempt: 1, number: step, step, value: 1 })
  add(0, { type: 'study/opened', plan: { ...PLAN, asha: undefined } })
  for (const [trial, [provider, seconds]] of Object.entries(secondsByProvider).entries()) {
    begin(0, trial, provider)
    report(seconds, trial, 10)
    add(seconds, { type: 'trial/ended', trial, as: 'completed', reason: '' })
  }
  const leases = new Map(Object.keys(secondsByProvider).map((provider) => [provider, 1]))
  return { begin, report, wanted: (left: number, places = leases) => pace.wanted(study, places, left) }
}

test('the last trial waits until the quick provider is free, if it is done there sooner', (t) => {
  const study = studied({ quick: 60, slow: 600 })
  t.is(study.wanted(5), 1, 'the quick one does five in half the time that the slow one needs for one')
  t.is(study.wanted(50), 2)
  study.begin(600, 2, 'quick')
  t.is(study.wanted(1), 1, 'one runs, and the other one waits for it')
  study.report(606, 2, 1)
  t.is(study.wanted(1), 1)
  t.is(study.wanted(50), 2)
})

test('equal providers all get trials, and so does one that nobody has tried', (t) => {
  t.is(studied({ a: 60, b: 61 }).wanted(2), 2)
  t.is(studied({ a: 60, b: 600 }).wanted(1), 1)
  t.is(studied({}).wanted(3), Number.POSITIVE_INFINITY)
  t.is(studied({ a: 60 }).wanted(3, new Map()), Number.POSITIVE_INFINITY, 'only a trial finds out why nobody is there')
})
