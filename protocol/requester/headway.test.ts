import test from 'ava'
import { EndCause } from '../messages/messages.ts'
import { finish, leaseEnd, result } from './_messages.ts'
import { bidOf, JOB, Script, specOf } from './_script.ts'

/** A job on p1 that runs. It may start again after a loss. */
const running = (maxRestarts?: number): Script =>
  new Script().running(['p1'], specOf(maxRestarts === undefined ? {} : { maxRestarts }, { minNodes: 1 }))

/** The provider's node restarts. With another attempt, that one starts at once. */
function loseAndBeginAgain(script: Script): Script {
  script.receive('p1', finish(script, EndCause.driverLost, 'p1'))
  if (script.job().state === 'finishing') return script
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.restarted }))
  while (script.job().state === 'waiting') script.pass(100)
  script.candidates(['p1']).receive('p1', bidOf({ attempt: script.job().attempt, name: 'p1' }))
  if (script.job().state === 'offered') script.pass(3_000)
  return script.grant('p1').lease('p1').started(['p1'], 'p1')
}

function beat(script: Script, stored: number, checkpointAttempt = 0): Script {
  const { attempt } = script.job()
  return script.receive('p1', { type: 'heartbeat', job: JOB, attempt, epoch: 7, count: 3, stored, checkpointAttempt })
}

function report(script: Script, step: number): Script {
  const { attempt } = script.job()
  return script.receive('p1', { type: 'progress', job: JOB, attempt, epoch: 7, number: 1, metrics: {}, step })
}

function end(script: Script): string {
  script.receive('p1', result(script, EndCause.driverLost))
  script.report({ type: 'resultFetched', job: JOB, attempt: script.job().attempt, missing: [] })
  return script.job().outcome?.detail ?? ''
}

const SIGNS = {
  'stores something': (script: Script, attempt: number) => beat(script, attempt),
  'writes a newer checkpoint': (script: Script, attempt: number) => beat(script, 0, attempt),
  'reports a higher step': (script: Script, attempt: number) => report(script, 100 * attempt),
  'runs longer than before': (script: Script, attempt: number) => {
    for (let second = 0; second < 61 * attempt; second += 5) beat(script, 0).pass(5_000)
  }
}

for (const [what, sign] of Object.entries(SIGNS)) {
  test(`a job that ${what} in each attempt starts again as often as it loses its provider`, (t) => {
    const script = running()
    for (let attempt = 1; attempt <= 12; attempt++) {
      sign(script, attempt)
      loseAndBeginAgain(script)
    }
    t.like(script.job(), { state: 'running', restarts: 12, fruitless: 0 })
  })
}

test('a job ends once ten restarts in a row got no further than an attempt before, and says so', (t) => {
  const script = running()
  loseAndBeginAgain(report(script, 500))
  loseAndBeginAgain(report(script, 700))
  for (let attempt = 3; attempt <= 12; attempt++) {
    t.is(script.job().state, 'running')
    loseAndBeginAgain(report(script, 600))
  }
  t.is(script.job().state, 'finishing')
  t.is(
    end(script),
    'gave up after 11 restarts, because the last 10 made no progress over an earlier attempt; --restarts N allows more'
  )
})

test('a job may set how many such restarts are allowed', (t) => {
  const never = loseAndBeginAgain(running(0))
  t.is(never.job().state, 'finishing')
  t.is(end(never), 'not restarted, because --restarts is 0')
  const once = loseAndBeginAgain(running(1))
  t.is(once.job().state, 'running')
  t.is(loseAndBeginAgain(once).job().state, 'finishing')
  const often = running(12)
  for (let attempt = 1; attempt <= 12; attempt++) loseAndBeginAgain(often)
  t.is(often.job().state, 'running')
})

test('what an attempt achieved is known after a restart of the requester', (t) => {
  const script = running(1)
  loseAndBeginAgain(script)
  beat(script, 4).pass(20_000).restart()
  loseAndBeginAgain(script)
  t.like(script.job(), { state: 'running', headway: { stored: 4 }, fruitless: 0 })
})

test('a checkpoint counts once, also after a restart of the requester', (t) => {
  const script = loseAndBeginAgain(running(1))
  beat(script, 0, 2).pass(20_000).restart()
  t.is(loseAndBeginAgain(script).job().state, 'running')
  t.is(loseAndBeginAgain(beat(script, 0, 2)).job().state, 'finishing')
})

test('a job that has run waits half an hour for a provider that comes back', (t) => {
  const script = running()
  script
    .receive('p1', finish(script, EndCause.driverLost, 'p1'))
    .receive('p1', leaseEnd(script, 'p1', { cause: EndCause.restarted }))
  for (let minute = 0; minute < 29; minute++) script.pass(60_000)
  t.like(script.job(), { failures: 0, outcome: undefined })
  const offers = script.job().attempt - 1
  t.true(offers < 100, `${offers} offers in 29 min`)
  while (script.job().state === 'waiting') script.pass(100)
  script.candidates(['p1']).receive('p1', bidOf({ attempt: script.job().attempt, name: 'p1' }))
  if (script.job().state === 'offered') script.pass(3_000)
  t.is(script.grant('p1').lease('p1').started(['p1'], 'p1').job().state, 'running')
})
