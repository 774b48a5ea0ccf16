import test from 'ava'
import type { Progress } from '../../messages/messages.ts'
import { leadOf, outcome, result } from '../_messages.ts'
import { JOB, Script } from '../_script.ts'

const reported = (over: Partial<Progress> = {}): Progress => ({
  type: 'progress',
  job: JOB,
  attempt: 1,
  epoch: 7,
  number: 1,
  metrics: { loss: 0.5 },
  step: 10,
  ...over
})
const progress = (script: Script) => script.state.progress[JOB]
const logged = (script: Script) => script.events.filter(({ event }) => event === 'job:progress').map(({ step }) => step)

test('the newest report of a member is kept and logged, but not journalled', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const entries = script.journal.length
  script.receive('p1', reported())
  script.receive('p1', reported({ number: 3, step: 30, metrics: { loss: NaN } }))
  script.receive('p1', reported({ number: 2, step: 20 }))
  script.receive('p1', reported({ number: 3, step: 31 }))
  t.like(progress(script), { peer: 'p1', step: 30, number: 3, attempt: 1 })
  t.is(progress(script)?.metrics['loss'], NaN)
  script.receive('p2', reported({ step: 29 }))
  t.like(progress(script), { peer: 'p2', step: 29 })
  t.deepEqual(logged(script), [10, 30, 29])
  t.is(script.journal.length, entries)
})

test('reports from strangers, with another epoch or of another attempt are ignored', (t) => {
  const script = new Script().running(['p1'])
  script.receive('stranger', reported())
  script.receive('p1', reported({ epoch: 8 }))
  script.receive('p1', reported({ attempt: 2 }))
  script.receive('p1', reported({ job: 'j-ffffffffffffffff' }))
  t.is(progress(script), undefined)
  t.deepEqual(logged(script), [])
})

test('a requester that was away gets the last report from the Result, before the job ends', (t) => {
  const lastReport = { number: 9, metrics: { loss: 0.125 }, step: 90 }
  const heard = (...earlier: Array<[string, Progress]>) => {
    const script = new Script().running(['p1', 'p2'])
    for (const [peer, body] of earlier) script.receive(peer, body)
    script.receive(leadOf(script), { ...result(script), lastReport })
    script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    t.is(
      script.events.findLastIndex(({ event }) => event === 'job:ended'),
      script.events.length - 1
    )
    return logged(script)
  }
  const driver = leadOf(new Script().running(['p1', 'p2']))
  const other = driver === 'p1' ? 'p2' : 'p1'
  t.deepEqual(heard(), [90])
  t.deepEqual(heard([driver, reported({ number: 8, step: 80 })]), [80, 90])
  t.deepEqual(heard([driver, reported({ number: 9, step: 90 })]), [90], 'the report is already known')
  t.deepEqual(heard([other, reported({ step: 95 })]), [95], 'a newer report of another member is kept')
})

test('after a restart while files are fetched, the last report is there again', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', { ...result(script), lastReport: { number: 9, metrics: { loss: 0.125 }, step: 90 } }).restart()
  t.like(progress(script), { peer: 'p1', step: 90 })
})

test('the last report is kept until the job is forgotten', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', { type: 'finish', job: JOB, attempt: 1, outcome: outcome() })
  script.receive('p1', reported({ step: 99 }))
  t.is(progress(script)?.step, 99, 'it was sent before the Finish and arrived after it')
  script.receive('p1', {
    type: 'result',
    job: JOB,
    attempt: 1,
    outcome: outcome(),
    outputs: [],
    log: { sha256: 'b'.repeat(64), sizeBytes: 1 },
    holders: ['p1']
  })
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(script.job().state, 'ended')
  t.is(progress(script)?.step, 99)
  script.receive('p1', reported({ number: 2, step: 100 }))
  t.is(progress(script)?.step, 99, 'an ended job accepts no more reports')
  script.state = script.stateMachine.apply(script.state, { type: 'requester/forgotten', job: JOB, attempt: 1 })
  t.is(progress(script), undefined)
})
