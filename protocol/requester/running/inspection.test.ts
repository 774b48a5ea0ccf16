import test from 'ava'
import { EndCause, type Heartbeat } from '../../messages/messages.ts'
import { loseLead, outcome, others, leadOf } from '../_messages.ts'
import { JOB, Script, specOf } from '../_script.ts'

const inspecting = () => specOf({ times: { holdMs: 600_000 } }, { nodes: 2, minNodes: 1 })
const held = (): Heartbeat => ({
  type: 'heartbeat',
  job: JOB,
  attempt: 1,
  epoch: 7,
  count: 9,
  held: { outcome: { ...outcome(EndCause.failed), exitCode: 3 }, leftMs: 500_000 }
})

test('the commit asks for the inspection, and a lead that does not know it is reported at the start', (t) => {
  const script = new Script().running(['p1', 'p2'], inspecting())
  t.is(script.job().gangs[1]?.terms.holdMs, 600_000)
  t.like(script.event('job:not-held'), { peer: leadOf(script) })
})

test('a kept sandbox is reported once, with its end, and only if the lead says so', (t) => {
  const script = new Script().running(['p1', 'p2'], inspecting())
  const [other = ''] = others(script)
  script.receive(other, held())
  t.is(script.state.live[JOB]?.inspection, undefined)
  script.receive(leadOf(script), held())
  script.receive(leadOf(script), held())
  const events = script.events.filter(({ event }) => event === 'job:held')
  t.like(events, [{ cause: 'failed', exitCode: 3, untilAt: script.wallMs + 500_000 }])
  t.is(script.job().state, 'running')
})

test('a lead keeps no sandbox of a job that did not ask for it, nor for longer than it asked', (t) => {
  const plain = new Script().running(['p1', 'p2'])
  plain.receive(leadOf(plain), held())
  t.is(plain.state.live[JOB]?.inspection, undefined)
  const script = new Script().running(['p1', 'p2'], inspecting())
  script.receive(leadOf(script), { ...held(), held: { outcome: outcome(EndCause.failed), leftMs: 1e12 } })
  t.is(script.state.live[JOB]?.inspection?.untilAt, script.wallMs + 600_000)
})

test('a program that failed is not started again if its provider is lost during the inspection', (t) => {
  const script = new Script().running(['p1', 'p2'], inspecting())
  script.receive(leadOf(script), held())
  loseLead(script, others(script))
  t.is(script.job().again, undefined)
  script.pass(600_000)
  t.like(script.job().outcome, { cause: 'failed', exitCode: 3 })
})
