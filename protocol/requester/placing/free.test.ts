import test from 'ava'
import { RefusalCode } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { bidOf, Script, specOf, submitOf } from '../_script.ts'

const patient = specOf({ waitMs: 600_000 })
const busy = refusal(RefusalCode.busy, { final: false, retryAfterMs: 60_000, line: 2 })

/** A job that waits, since both providers that fit are busy. */
function waiting(nodes = 1): Script {
  const script = new Script().input(submitOf(specOf({ waitMs: 600_000 }, { nodes }))).candidates(['p1', 'p2'])
  return script.receive('p1', busy).receive('p2', busy).pass(1_000)
}

const free = (script: Script, from: string): Script =>
  script.receive(from, { type: 'free', job: script.job().job, attempt: 1 })

test('offers do not name the job, and say that it waits', (t) => {
  const script = new Script().input(submitOf(patient)).candidates(['p1'])
  t.like(script.sent('jobOffer')[0]?.body, { name: '', waits: true })
  const hasty = new Script().input(submitOf()).candidates(['p1'])
  t.false('waits' in (hasty.sent('jobOffer')[0]?.body ?? {}))
})

test('a job that waits says how many providers are busy and call it', (t) => {
  const script = waiting()
  t.is(script.job().state, 'waiting')
  t.like(
    script.events.find(({ event }) => event === 'job:waiting'),
    { busy: 2, calls: 2 }
  )
})

test('a provider that calls gets the offer at once, and nobody else does', (t) => {
  const script = free(waiting(), 'p1')
  t.deepEqual(
    script.sent('jobOffer').map(({ to, body }) => [to, body.attempt]),
    [['p1', 2]]
  )
  t.is(script.effects.filter(({ type }) => type === 'publish' || type === 'lookup').length, 0)
  t.is(script.receive('p1', bidOf({ attempt: 2 })).job().state, 'awarding')
})

test('a job of several providers asks all when one of them calls', (t) => {
  const script = free(waiting(2), 'p1')
  t.is(script.effects.filter(({ type }) => type === 'publish').length, 1)
  t.deepEqual(
    script.sent('jobOffer').map(({ to }) => to),
    ['p1']
  )
})

test('the same call again changes nothing', (t) => {
  const script = free(waiting(), 'p1').receive('p1', busy)
  const { attempt } = script.job()
  t.is(free(free(script, 'p1'), 'p1').job().attempt, attempt)
})

test('a job that needs no provider any more says so', (t) => {
  const script = free(waiting(), 'p1').receive('p1', bidOf({ attempt: 2 }))
  t.like(free(script, 'p2').sent('refusal')[0], { to: 'p2', body: { of: 'free' } })
  t.is(free(script, 'p1').sent('refusal').length, 0, 'its answer to the Award is on its way')
})

test('a provider that was just heard to be busy is asked again if it calls while others are asked', (t) => {
  const script = new Script().input(submitOf(patient)).candidates(['p1', 'p2']).receive('p1', busy)
  t.deepEqual(
    free(script, 'p1')
      .sent('jobOffer')
      .map(({ to }) => to),
    ['p1']
  )
  t.is(script.receive('p1', bidOf()).pass(101).job().state, 'awarding')
})
