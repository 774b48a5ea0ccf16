import test from 'ava'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type Result } from '../../messages/messages.ts'
import { JOB, Script, specOf, submitOf } from '../_script.ts'

const BLOB = { sha256: 'b'.repeat(64), sizeBytes: 10 }
const RESULT: Result = {
  type: 'result',
  job: JOB,
  attempt: 1,
  outcome: outcomeOf(EndCause.succeeded, ''),
  outputs: [{ peer: 'a', name: 'a', blob: BLOB }],
  log: BLOB,
  holders: ['a']
}

function seeOutdated(script: Script, peer: string): Script {
  const { attempt } = script.job()
  return script.report({ type: 'outdated', peer, job: JOB, attempt, asked: 'Swarm 2.0.0', have: `1.0.0 on ${peer}` })
}

function searching(waitMs: number): Script {
  const script = new Script().input(submitOf(specOf({ waitMs }))).candidates(['a', 'b'])
  return seeOutdated(seeOutdated(script, 'a'), 'b').pass(3000)
}

test('a job that waits is queued for outdated providers, and names them', (t) => {
  const script = searching(3_600_000)
  t.is(script.job().state, 'waiting')
  t.is(script.job().failures, 0)
  t.like(script.event('job:waiting'), { busy: 2, outdated: ['1.0.0 on a', '1.0.0 on b'], closed: undefined })
})

test('a job that does not wait fails, and names every outdated provider', (t) => {
  t.like(searching(0).job(), {
    state: 'ended',
    funnel: { refused: { outdated: 2 }, mismatches: { outdated: { have: '1.0.0 on a, 1.0.0 on b' } } }
  })
})

for (const [kind, spec] of [
  ['an ordinary job', specOf()],
  ['a restartable job', specOf({}, { minNodes: 1 })]
] as const) {
  test(`${kind} waits for its outdated lead, and gets the result after the update`, (t) => {
    const script = new Script().running(['a'], spec)
    for (let minute = 0; minute < 120; minute++) seeOutdated(script, 'a').pass(50_000)
    // The lead restarts.
    script.pass(120_000)
    t.like(script.job(), { state: 'running', attempt: 1 })
    script.receive('a', RESULT).report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    t.like(script.job(), { state: 'ended', outcome: { cause: 'succeeded' }, missing: [] })
  })
}

test('an outdated lead that goes away is lost', (t) => {
  const script = seeOutdated(new Script().running(['a']), 'a').pass(30 * 60_000)
  t.is(script.job().state, 'ended')
})
