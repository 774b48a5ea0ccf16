import test from 'ava'
import { samples } from '../messages/_samples.ts'
import type { Input, Report } from '../inputs.ts'
import { EndCause, type Message } from '../messages/messages.ts'
import { deepFreeze, difference } from '../simulate/equal.ts'
import { JobState, nextJobState } from './job-states.ts'
import { JOB, Script, specOf, submitOf } from './_script.ts'
import { STATE_TIMERS, TIMER_NAMES, timerKey } from './phases.ts'

const outcome = { cause: EndCause.succeeded, exitCode: 0, signal: '', peer: '', detail: '', lastLines: [] }
const blob = { sha256: 'b'.repeat(64), sizeBytes: 3 }
const stop = { type: 'command', command: { type: 'stopJob', job: JOB } } as const

/** Brings a job to each state. */
const jobsByState: Record<JobState, () => Script> = {
  offered: () => new Script().input(submitOf()),
  planned: () => new Script().offered(['p1'], specOf({ confirm: true })),
  awarding: () => new Script().offered(['p1']),
  waiting: () => new Script().offered(['p1']).pass(7_500),
  committing: () => new Script().offered(['p1']).grant('p1'),
  forming: () => new Script().offered(['p1']).grant('p1').lease('p1'),
  withdrawing: () => new Script().offered(['p1']).grant('p1').lease('p1').input(stop),
  running: () => new Script().running(['p1']),
  finishing: () => new Script().running(['p1']).receive('p1', { type: 'finish', job: JOB, attempt: 1, outcome }),
  fetching: () =>
    new Script()
      .running(['p1'])
      .receive('p1', { type: 'result', job: JOB, attempt: 1, outcome, outputs: [], log: blob, holders: ['p1'] }),
  salvaging: () => new Script().running(['p1', 'p2']).pass(64_000),
  ended: () => new Script().offered(['p1'], specOf({ dryRun: true }))
}

const reports: Report[] = [
  { type: 'candidates', job: JOB, attempt: 1, peers: [{ peer: 'p2', name: 'p2' }], seen: 1, matched: 1, failed: [] },
  { type: 'resultFetched', job: JOB, attempt: 1, missing: [] },
  { type: 'unreachable', peer: 'p1', messageType: 'award', job: JOB, attempt: 1, reason: '' },
  { type: 'unreachable', peer: 'p1', messageType: 'jobOffer', job: JOB, attempt: 1, reason: '' },
  { type: 'kept', job: JOB, attempt: 1, outputs: [], missing: [] }
]

/** Every kind of input, from the member, a stranger and this peer, for this attempt and others. */
function inputs(): Input[] {
  const messages = Object.values(samples).flatMap((body) =>
    ['p1', 'stranger', 'me'].flatMap((from) =>
      [0, 1, 2].map((attempt): Input => {
        const about = 'job' in body ? ({ ...body, job: JOB, attempt } as Message) : body
        return { type: 'message', message: { from, issuedAt: 0, expiresAt: 1, body: about }, via: 'direct' }
      })
    )
  )
  const timers = [
    ...TIMER_NAMES.map((name) => timerKey(JOB, name)),
    'requester/x',
    'requester/j/phase/x',
    'provider/x',
    ''
  ]
  return [
    ...messages,
    ...timers.map((key): Input => ({ type: 'timer', key })),
    ...reports.map((report): Input => ({ type: 'report', report })),
    stop,
    { type: 'command', command: { type: 'confirmPlan', job: JOB, accept: true } },
    { type: 'command', command: { type: 'confirmPlan', job: 'j-none', accept: false } },
    { type: 'peerDown', peer: 'p1' },
    { type: 'restarted' }
  ]
}

for (const [state, create] of Object.entries(jobsByState)) {
  test(`a ${state} job accepts every input without throwing or changing its old state, and moves as the table says`, (t) => {
    const start = create()
    t.is(start.job().state, state as JobState)
    for (const input of inputs()) {
      const script = create()
      deepFreeze(script.state)
      script.input(input)
      const path = script.records.reduce(
        (steps, record) => {
          const next = start.stateMachine.apply(steps.at(-1) ?? start.state, record)
          return [...steps, next]
        },
        [start.state]
      )
      const seen = path.map((each) => each.jobs[JOB]?.state).filter((each, at, all) => at === 0 || each !== all[at - 1])
      for (const [at, to] of seen.entries()) {
        const from = seen[at - 1]
        if (at === 0 || from === undefined || to === undefined) continue
        const events = [
          'offer',
          'plan',
          'award',
          'commit',
          'lease',
          'start',
          'retry',
          'withdraw',
          'finish',
          'lose',
          'result',
          'end'
        ] as const
        t.true(
          events.some((event) => nextJobState(from, event) === to),
          `${from} to ${to} by ${JSON.stringify(input)}`
        )
      }
      t.is(difference(path.at(-1)?.jobs, script.state.jobs), undefined)
    }
  })
}

test('STATE_TIMERS only has known timers', (t) => {
  for (const names of Object.values(STATE_TIMERS)) for (const name of names) t.true(TIMER_NAMES.includes(name))
})
