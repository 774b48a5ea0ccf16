import test from 'ava'
import { PLAN } from './_simulate.ts'
import { decideStudy, type StudyInput } from './decide.ts'
import { applyStudy, EMPTY_STUDY, lastValue, nextTasks, type Study, type StudyPlan } from './study.ts'

/** A study whose first trials run as the jobs `j-0`, `j-1`, … */
function begun(count: number, plan: StudyPlan = PLAN): Study {
  let study = after(EMPTY_STUDY, { type: 'open', plan })
  for (let trial = 0; trial < count; trial++)
    study = after(study, { type: 'proposed', params: { rate: 0.1 } }, { type: 'submitted', trial, job: `j-${trial}` })
  return study
}

function after(study: Study, ...inputs: StudyInput[]): Study {
  return inputs.reduce((now, input) => decideStudy(now, input).reduce(applyStudy, now), study)
}

function report(job: string, step: number, value: number | undefined, attempt = 1): StudyInput {
  const names = value === undefined ? ['accuracy'] : ['loss']
  return { type: 'reported', job, attempt, number: step, step, value, names }
}

test('a silent trial is stopped and fails, and the reason names trial and job', (t) => {
  const study = after(begun(1), { type: 'silent', job: 'j-0', forMs: 60_000 })
  t.like(study.trials[0], { phase: 'stopping', ends: 'failed' })
  t.regex(
    study.trials[0]?.reason ?? '',
    /trial 0 \(j-0\) reported no loss for 60 s since its program started: call swarm\.report/
  )
  t.deepEqual(
    nextTasks(study, 1).stop.map(({ job }) => job),
    ['j-0']
  )
  t.is(after(study, { type: 'jobEnded', job: 'j-0', end: 'stopped', detail: '' }).trials[0]?.phase, 'failed')
})

test('a trial that does not end after its last step is completed', (t) => {
  const study = after(begun(1), report('j-0', 27, 0.5), { type: 'silent', job: 'j-0', forMs: 60_000 })
  t.like(study.trials[0], { phase: 'stopping', ends: 'completed' })
})

test('if a trial never reports the metric, the reason says what to call', (t) => {
  t.regex(after(begun(1), report('j-0', 1, undefined)).trials[0]?.reason ?? '', /reported accuracy, not loss/)
  const quiet = after(begun(1), { type: 'jobEnded', job: 'j-0', end: 'succeeded', detail: '' })
  t.like(quiet.trials[0], { phase: 'failed' })
  t.regex(quiet.trials[0]?.reason ?? '', /succeeded but never reported loss/)
})

test('a verdict is final: later reports and a successful end change nothing', (t) => {
  const study = after(begun(2), report('j-0', 1, 0.1), report('j-1', 1, 0.9), report('j-1', 2, 0.01), {
    type: 'jobEnded',
    job: 'j-1',
    end: 'succeeded',
    detail: ''
  })
  t.like(study.trials[1], { phase: 'stopped', reason: 'not among the best at step 1' })
  t.is(lastValue(study.trials[1] as never), 0.9)
})

test('a repeated report changes nothing; a program that returns to an earlier step sends new reports', (t) => {
  const study = after(begun(1), report('j-0', 1, 0.5), report('j-0', 2, 0.4), report('j-0', 3, 0.3))
  for (const step of [1, 2, 3]) t.deepEqual(decideStudy(study, report('j-0', step, 0.9)), [])
  const back = after(study, { ...report('j-0', 2, 0.4), number: 4 } as StudyInput)
  t.like(back.trials[0], { at: 2, redone: 0 })
  t.like(after(back, { ...report('j-0', 4, 0.2), number: 5 } as StudyInput).trials[0], { at: 4, redone: 1 })
})

test('after the loss of its provider a trial gets another job, and no rung is judged twice', (t) => {
  const lost = after(begun(1), report('j-0', 1, 0.5), report('j-0', 3, 0.4), report('j-0', 5, 0.3), {
    type: 'jobEnded',
    job: 'j-0',
    end: 'lost',
    detail: 'amber-otter is gone'
  })
  t.deepEqual(
    nextTasks(lost, 1).submit.map(({ number }) => number),
    [0]
  )
  const again = after(lost, { type: 'submitted', trial: 0, job: 'j-9' }, report('j-9', 4, 0.35), report('j-9', 6, 0.2))
  t.like(again.trials[0], { phase: 'running', losses: 1, redone: 2, job: 'j-9' })
  t.deepEqual(
    again.trials[0]?.rungs.map(({ rung }) => rung),
    [1, 3]
  )
  t.deepEqual(
    again.trials[0]?.reports.map(({ step }) => step),
    [1, 3, 5, 6]
  )
  t.deepEqual(decideStudy(again, report('j-0', 9, 0)), [], 'reports of the lost job are ignored')
})

test('a lost provider also counts if the job began again by itself', (t) => {
  const study = after(
    begun(1),
    report('j-0', 1, 0.5),
    report('j-0', 2, 0.45),
    report('j-0', 2, 0.45, 2),
    report('j-0', 3, 0.4, 2)
  )
  t.like(study.trials[0], { losses: 1, redone: 1, attempt: 2 })
  t.deepEqual(decideStudy(study, report('j-0', 4, 0, 1)), [], 'reports of an older attempt are ignored')
})

test('the newest value of a step counts, but a step that is repeated after a loss keeps its value', (t) => {
  const reportOf = (number: number, step: number, value: number, attempt = 1): StudyInput => ({
    ...(report('j-0', step, value, attempt) as Extract<StudyInput, { type: 'reported' }>),
    number
  })
  const values = (study: Study): unknown => study.trials[0]?.reports.map(({ step, value }) => [step, value])
  const plain = after(begun(1), reportOf(1, 0, 0.9), reportOf(2, 0, 0.5), reportOf(3, 0, 0.2))
  t.deepEqual(values(plain), [[0, 0.2]], 'a program that does not name its steps')
  const validated = after(begun(1), reportOf(1, 1, 0.9), reportOf(2, 2, 0.5), reportOf(3, 2, 0.6))
  t.deepEqual(values(validated), [
    [1, 0.9],
    [2, 0.6]
  ])
  const redone = after(validated, reportOf(1, 1, 7, 2), reportOf(2, 2, 8, 2))
  t.deepEqual(values(redone), values(validated))
  t.is(lastValue(after(redone, reportOf(3, 2, 0.4, 2)).trials[0]!), 0.4, 'its validation is repeated too')
  const moved = after(validated, reportOf(1, 2, 8, 2))
  t.deepEqual(values(moved), values(validated), 'the step at which it was lost')
})

test('a trial that loses too many jobs fails; a job that found no provider does not count', (t) => {
  let study = begun(1, { ...PLAN, maxLosses: 1 })
  study = after(
    study,
    { type: 'jobEnded', job: 'j-0', end: 'unplaced', detail: 'all busy' },
    { type: 'submitted', trial: 0, job: 'j-a' }
  )
  study = after(
    study,
    { type: 'jobEnded', job: 'j-a', end: 'lost', detail: 'gone' },
    { type: 'submitted', trial: 0, job: 'j-b' }
  )
  t.is(study.trials[0]?.losses, 1)
  study = after(study, report('j-b', 1, 0.5), report('j-b', 1, 0.5, 2))
  t.like(study.trials[0], { losses: 2, lostJobs: 1 }, 'a loss that its job survived does not count against the limit')
  study = after(study, { type: 'jobEnded', job: 'j-b', end: 'lost', detail: 'gone too' })
  t.like(study.trials[0], { phase: 'failed', reason: 'trial 0 lost its job 2 times: gone too' })
})

test('a preempted trial queues again without using up its losses, but not forever', (t) => {
  let study = begun(1, { ...PLAN, maxLosses: 0 })
  for (let round = 0; round <= 20; round++) {
    t.like(study.trials[0], { phase: 'running', lostJobs: 0 })
    study = after(
      study,
      { type: 'jobEnded', job: `j-${round}`, end: 'lost', detail: '', byOwner: true },
      { type: 'submitted', trial: 0, job: `j-${round + 1}` }
    )
  }
  t.is(study.trials[0]?.phase, 'failed')
})

test('three failures in a row end the study and stop its running trials; with a success between them it continues', (t) => {
  const fail = (trial: number): StudyInput => ({
    type: 'jobEnded',
    job: `j-${trial}`,
    end: 'failed',
    detail: 'exit code 1'
  })
  const over = after(begun(5), fail(0), fail(1), fail(2))
  t.like(over, { end: 'failed' })
  t.regex(over.reason, /3 trials in a row failed, the last one: trial 2 \(j-2\) failed: exit code 1/)
  t.deepEqual(
    over.trials.map(({ phase }) => phase),
    ['failed', 'failed', 'failed', 'stopping', 'stopping']
  )
  t.is(nextTasks(over, 9).ask, 0)
  const well = after(
    begun(5),
    fail(0),
    report('j-1', 1, 1),
    { type: 'jobEnded', job: 'j-1', end: 'succeeded', detail: '' },
    fail(2),
    fail(3)
  )
  t.is(well.end, undefined)
})

test('a stopped study stops its trials; opened again, it continues', (t) => {
  const placed = after(begun(2), { type: 'placed', job: 'j-0', providers: ['p'] })
  const stopped = after(placed, { type: 'proposed', params: {} }, { type: 'stop', reason: 'asked for' })
  t.deepEqual(
    stopped.trials.map(({ phase }) => phase),
    ['stopping', 'stopping', 'stopped']
  )
  t.false(nextTasks(stopped, 4).over)
  const over = after(
    stopped,
    ...[0, 1].map((job): StudyInput => ({ type: 'jobEnded', job: `j-${job}`, end: 'stopped', detail: '' }))
  )
  t.true(nextTasks(over, 4).over)
  const more = after(over, { type: 'open', plan: PLAN })
  t.is(more.end, undefined)
  t.deepEqual(
    more.trials.map(({ phase }) => phase),
    ['stopped', 'asked', 'asked'],
    'only a trial that had a provider is used up'
  )
  t.is(nextTasks(more, 4).ask, 2)
})

test('a study that was ending when its node restarted ends, and continues only when the user opens it', (t) => {
  const fail = (trial: number): StudyInput => ({ type: 'jobEnded', job: `j-${trial}`, end: 'failed', detail: '' })
  const stopped = after(begun(2), { type: 'stop', reason: 'asked for' })
  const failed = after(begun(4), ...[0, 1, 2].map(fail))
  for (const study of [stopped, failed]) {
    const again = after(study, { type: 'open', plan: PLAN, byItself: true })
    t.is(again.end, study.end)
    t.like(nextTasks(again, 9), { ask: 0, submit: [], stop: study.trials.filter(({ phase }) => phase === 'stopping') })
    t.is(after(again, { type: 'open', plan: PLAN }).end, undefined)
  }
  const killed = after(begun(1), { type: 'open', plan: PLAN, byItself: true })
  t.is(nextTasks(killed, 9).ask, 8, 'a study that was not ending continues')
})

test('a study that is opened with retry repeats trials without a result, with the same parameters', (t) => {
  const ended = (job: string, end: 'failed' | 'succeeded'): StudyInput => ({ type: 'jobEnded', job, end, detail: '' })
  const over = after(begun(3), report('j-1', 1, 1), ended('j-1', 'succeeded'), ended('j-0', 'failed'))
  const phases = (study: Study): string[] => study.trials.map(({ phase }) => phase)
  t.deepEqual(phases(after(over, { type: 'open', plan: PLAN })), ['failed', 'completed', 'running'])
  const again = after(over, { type: 'open', plan: PLAN, retry: true })
  t.deepEqual(phases(again), ['asked', 'completed', 'running'])
  t.like(again.trials[0], { params: over.trials[0]?.params, job: undefined, reason: '' })
})
