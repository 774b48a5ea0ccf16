/** How long each kind of job waits for each kind of provider, in virtual time. */
import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { EndCause, type Refusal, RefusalCode } from '../../messages/messages.ts'
import { finish, leaseEnd, refusal } from '../_messages.ts'
import { bidOf, JOB, Script, specOf, submitOf } from '../_script.ts'

const MINUTE_MS = 60_000
const DAY_MINUTES = 1440
const TRIAL = { waitMs: 5 * MINUTE_MS, waitsWhileBusy: true }

const BUSY = refusal(RefusalCode.busy, { final: false, retryAfterMs: MINUTE_MS })
const PAUSED = refusal(RefusalCode.draining, { final: true, retryAfterMs: MINUTE_MS, closure: { isPaused: true } })
const CLOSING = { ...PAUSED, code: RefusalCode.term, closure: { isPaused: false } }
const UNFIT = refusal(RefusalCode.draining, { final: true })

const submitted = (spec: Partial<JobSpec>, nodes = 1): Script => new Script().input(submitOf(specOf(spec, { nodes })))

/** A job that loses its provider two days after its submission. */
function restarting(): Script {
  const script = new Script().running(['p0'], specOf({}, { minNodes: 1 }))
  script.wallMs += 2 * DAY_MINUTES * MINUTE_MS
  script.receive('p0', finish(script, EndCause.driverLost, 'p0'))
  return script.receive('p0', leaseEnd(script, 'p0', { cause: EndCause.driverLost }))
}

function nextOffer(script: Script): Script {
  const { attempt } = script.job()
  while (script.job().attempt === attempt && script.job().state !== 'ended')
    script.pass(Math.min(...script.timers.values()) - script.monoMs)
  return script
}

/** Gives this answer to every offer, and returns the minutes until the job ended. */
function answer(script: Script, body: Refusal, minutes = 2 * DAY_MINUTES): number {
  const startAt = script.wallMs
  while (script.job().state !== 'ended' && script.wallMs - startAt < minutes * MINUTE_MS)
    nextOffer(script.candidates(['p1']).receive('p1', { ...body, attempt: script.job().attempt }))
  return Math.floor((script.wallMs - startAt) / MINUTE_MS)
}

const ROWS = [
  { title: 'a plain job', start: () => submitted({}), minutes: 0 },
  { title: 'a job with --wait 1h', start: () => submitted({ waitMs: 60 * MINUTE_MS }), minutes: 60 },
  { title: 'a trial, replica or map worker', start: () => submitted(TRIAL), minutes: DAY_MINUTES },
  // It has ten retries left after that.
  { title: 'a restart', start: restarting, minutes: DAY_MINUTES, unfitMinutes: 30, slack: 10 }
]

for (const { title, start, minutes, unfitMinutes = 0, slack = 0 } of ROWS)
  for (const [state, body] of Object.entries({ busy: BUSY, paused: PAUSED, closing: CLOSING, unfit: UNFIT })) {
    const expected = body === UNFIT ? unfitMinutes : minutes
    test(`${title} waits ${expected} min for a provider that is ${state}`, (t) => {
      const waited = answer(start(), body)
      t.true(waited >= expected && waited <= expected + slack, `${waited} min`)
    })
  }

test('a restart survives a short absence, a restart of its node and sleep, and starts after 23 hours', (t) => {
  const script = restarting()
  answer(script, BUSY, 60)
  const bytes = JSON.stringify(script.state).length
  answer(script.restart(), UNFIT, 20)
  answer(script, PAUSED, 1000)
  t.true(JSON.stringify(script.state).length < bytes + 200, 'its state does not grow')
  script.wallMs += 300 * MINUTE_MS
  answer(script, UNFIT, 0.5)
  script.candidates(['p1']).receive('p1', bidOf({ attempt: script.job().attempt }))
  t.like(script.pass(1_500).job(), { state: 'awarding', failures: 0 })
})

test('the short limit applies once the busy provider is gone, or if too few fit', (t) => {
  const script = submitted(TRIAL)
  answer(script, BUSY, 60)
  t.true(answer(script, UNFIT) <= 6)
  t.is(answer(submitted(TRIAL, 2), BUSY), 5)
  t.is(answer(submitted(TRIAL, 2), PAUSED), 0)
})

test('a queued job still asks a provider that has closed and withdrawn its advert, and says so', (t) => {
  const script = submitted(TRIAL)
  answer(script, BUSY, 1)
  t.like(script.candidates([]).sent('jobOffer'), [{ to: 'p1' }])
  const opensAt = script.wallMs + 60 * MINUTE_MS
  script.receive('p1', { ...PAUSED, attempt: script.job().attempt, closure: { isPaused: false, opensAt } }).pass(3_000)
  t.deepEqual(script.state.live[JOB]?.waits?.closed, { paused: 0, outsideHours: 1, opensAt })
})

const extend = (script: Script, minutes: number): Script =>
  script.input({ type: 'command', command: { type: 'extendWait', job: JOB, waitMs: minutes * MINUTE_MS } })

for (const { title, spec, minutes, restarts, left } of [
  { title: 'counts from now', spec: {}, minutes: 120, restarts: false, left: 120 },
  { title: 'survives a restart of the node', spec: {}, minutes: 120, restarts: true, left: 120 },
  { title: 'never shortens the wait', spec: {}, minutes: 5, restarts: false, left: 30 },
  { title: 'leaves a trial alone', spec: TRIAL, minutes: 2000, restarts: false, left: DAY_MINUTES - 30 }
])
  test(`an extension ${title}`, (t) => {
    const script = submitted({ waitMs: 60 * MINUTE_MS, ...spec })
    answer(script, BUSY, 30)
    const { submittedAt } = script.job()
    extend(script, minutes)
    if (restarts) nextOffer(script.restart())
    const waited = answer(script, BUSY)
    t.true(waited >= left - 1 && waited <= left, `${waited} min`)
    t.like(script.job(), { submittedAt, readyAt: undefined })
  })

test('a running job has no wait to extend', (t) => {
  const script = new Script().running(['p0'], specOf({}, { minNodes: 1 }))
  const { spec } = script.job()
  t.deepEqual(extend(script, 2000).job().spec, spec)
})
