import test from 'ava'
import { type QueuePlace, type Refusal, RefusalCode } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { Script, specOf, submitOf } from '../_script.ts'

function busy(queue?: QueuePlace): Refusal {
  return refusal(RefusalCode.busy, { final: false, retryAfterMs: 60_000, line: 2, ...(queue && { queue }) })
}

function waiting(first?: QueuePlace, second?: QueuePlace): Script {
  const script = new Script().input(submitOf(specOf({ waitMs: 600_000 }))).candidates(['p1', 'p2'])
  return script.receive('p1', busy(first)).receive('p2', busy(second)).pass(1_000)
}

const shown = (script: Script): unknown => script.state.live[script.job().job]?.waits?.queue

test('a job shows the queue in which it stands best, and follows changes', (t) => {
  const script = waiting({ jobs: 5, place: 4 }, { jobs: 3, place: 3 })
  t.like(shown(script), { peer: 'p2', jobs: 3, place: 3 })
  t.like(shown(script.receive('p1', busy({ jobs: 2, place: 1 }))), { peer: 'p1', jobs: 2, place: 1 })
  t.like(shown(script.receive('other', busy({ jobs: 1, place: 1 }))), { peer: 'p1', jobs: 2 })
  t.like(script.job(), { state: 'waiting', attempt: 1 })
})

test('missing and impossible numbers give no place', (t) => {
  for (const queue of [undefined, { jobs: 0 }, { jobs: 4e9 }, { jobs: 2, place: 3 }])
    t.is(shown(waiting(queue)), undefined)
})

test('a stopped job leaves the queues of the providers that understand that', (t) => {
  const script = waiting({ jobs: 1, place: 1 })
  script.input({ type: 'command', command: { type: 'stopJob', job: script.job().job } })
  t.deepEqual(
    script.sent('refusal').map(({ to, body }) => [to, body.of, body.field]),
    [['p1', 'free', 'queue']]
  )
})

test('a job that has ended leaves a queue of which it hears only then', (t) => {
  const script = waiting()
  script.input({ type: 'command', command: { type: 'stopJob', job: script.job().job } })
  t.like(script.receive('p3', busy({ jobs: 1 })).sent('refusal'), [{ to: 'p3', body: { field: 'queue' } }])
})

test('a job leaves a queue of which it heard between two offers', (t) => {
  const script = waiting().receive('p3', busy({ jobs: 1 }))
  script.input({ type: 'command', command: { type: 'stopJob', job: script.job().job } })
  t.like(script.sent('refusal'), [{ to: 'p3', body: { field: 'queue' } }])
})
