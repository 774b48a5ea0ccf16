import test from 'ava'
import type { Heartbeat } from '../../messages/messages.ts'
import { leadOf } from '../_messages.ts'
import { JOB, Script } from '../_script.ts'

const beat = (leavingMs?: number): Heartbeat => ({
  type: 'heartbeat',
  job: JOB,
  attempt: 1,
  epoch: 7,
  count: 9,
  ...(leavingMs === undefined ? {} : { leavingMs })
})

test('it is known by when a job should leave a provider, until that has changed its mind', (t) => {
  const script = new Script().running(['p1'])
  const lead = leadOf(script)
  const untilAt = () => script.state.live[JOB]?.leaving[lead]
  script.receive(lead, beat())
  t.is(untilAt(), undefined)
  const hoursEndAt = script.wallMs + 1_800_000
  script.receive(lead, beat(1_800_000))
  t.is(untilAt(), hoursEndAt)
  script.receive(lead, beat(0))
  const pausedAt = script.wallMs
  script.receive(lead, beat(0))
  t.is(untilAt(), pausedAt)
  script.receive(lead, beat(1_800_000))
  t.true(untilAt()! >= hoursEndAt, 'the pause is over, and the hours still end')
  script.receive(lead, beat())
  t.is(untilAt(), undefined)
  t.is(script.events.filter(({ event }) => event === 'job:unwelcome').length, 1)
  t.is(script.job().state, 'running')
})
