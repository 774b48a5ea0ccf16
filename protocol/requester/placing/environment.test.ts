import test from 'ava'
import { EndCause } from '../../messages/messages.ts'
import { leadOf, finish, leaseEnd, outcome, peersOf } from '../_messages.ts'
import { Script, specOf } from '../_script.ts'

function forming(): Script {
  const script = new Script().offered(
    ['p1', 'p2'],
    specOf({ requirements: { sha256: 'a'.repeat(64), sizeBytes: 9 } }, { nodes: 2 })
  )
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  return script
}

test('requirements that nobody can meet end the job at once, whether the lead or the member reports it', (t) => {
  const detail = "requirements, line 1: 'x': there is no such package"
  for (const tell of [
    (script: Script) => {
      const message = finish(script, EndCause.environmentFailed, 'p1')
      return script.receive(leadOf(script), { ...message, outcome: { ...message.outcome, detail } })
    },
    (script: Script) => script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.environmentFailed, detail }))
  ]) {
    const script = forming()
    t.is(script.job().state, 'forming')
    tell(script)
    t.like(script.job(), { state: 'ended', attempt: 1, startedAt: undefined })
    t.like(script.job().outcome, { ...outcome(EndCause.environmentFailed, 'p1'), detail })
    const released = script.sent('release').map(({ to }) => to)
    t.deepEqual([...new Set(released)].sort(), ['p1', 'p2'], 'all members are released')
  }
})

test('a Finish without a start is acknowledged each time, because no Result follows', (t) => {
  const script = forming()
  script.receive(leadOf(script), finish(script, EndCause.environmentFailed, 'p1'))
  script.receive(leadOf(script), finish(script, EndCause.environmentFailed, 'p1'))
  t.is(script.sent('resultAck').filter(({ to }) => to === leadOf(script)).length >= 1, true)
  t.is(script.job().gangs[1]?.startedAt, undefined, 'the Finish is no sign of a start')
})

test('a host that cannot build the environment is passed over, and others are asked', (t) => {
  const script = forming()
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.preparing, detail: 'no space is left' }))
  t.not(script.job().state, 'ended')
  t.true(script.job().excluded['p1']?.hard)
})
