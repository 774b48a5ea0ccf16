import test from 'ava'
import type { Commit } from '../../messages/messages.ts'
import { JOB, peers } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'

const [a, b, c] = peers as [string, string, string]
const lease = `${JOB}/1`

/** A gang in which one member, neither head nor lead, has not made its environment yet. */
function waitingGang(fields: Partial<Commit> = {}): { net: Net; prepare: (seconds: number) => void; epoch: number } {
  const net = new Net(3)
  net.withhold = (effect, node) => effect.type === 'startWork' && node === c
  net.form(undefined, {}, fields)
  const epoch = net.node(c).row()?.epoch ?? 0
  const prepare = (seconds: number): void => {
    for (let at = 0; at < seconds; at += 5)
      net.report(c, { type: 'preparing', lease, epoch, line: 'downloading x' }).wait(5000)
  }
  return { net, prepare, epoch }
}

test('the start waits beyond the phase timeout for a member that makes its environment, and the requester is told', (t) => {
  const { net, prepare, epoch } = waitingGang()
  prepare(300)
  t.deepEqual(net.phases(), ['leased', 'leased', 'leased'])
  const told = net.inbox.filter(({ body }) => body.type === 'heartbeat' && body.preparing === 'downloading x')
  t.true(told.length > 250 && told.every(({ from }) => from === b), 'the lead says so every second')
  net.report(c, { type: 'workReady', lease, epoch })
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
  t.is(net.did('startProgram').length, 1)
  net.wait(5000)
  t.is(net.last('heartbeat', c).preparing, undefined)
})

test('a member that no longer makes its environment is waited for no longer', (t) => {
  const { net, prepare } = waitingGang()
  prepare(120)
  net.wait(45_000)
  t.like(net.last('finish', b).outcome, { cause: 'not-started', peer: c })
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
})

test('nobody can hold the units of others for ever by saying that it makes an environment', (t) => {
  const { net, prepare } = waitingGang()
  prepare(1_790)
  t.is(net.node(a).row()?.phase, 'leased')
  prepare(60)
  t.is(net.node(a).row()?.phase, 'ended')
})

test('members wait longer for a large download, as long as it takes at 4 Mbit/s', (t) => {
  const data = [{ name: 'model', manifest: { sha256: 'a'.repeat(64), sizeBytes: 100 }, sizeBytes: 150e6 }]
  const { net, prepare } = waitingGang({ data })
  prepare(2_090)
  t.is(net.node(a).row()?.phase, 'leased')
  prepare(60)
  t.is(net.node(a).row()?.phase, 'ended')
})

test('the result waits for a member that says that it packs a large output, which its requester then fetches there', (t) => {
  const net = new Net(3)
  net.form()
  net.withhold = (effect, node) => effect.type === 'stopWork' && node === c
  const about = { lease, epoch: net.node(c).row()?.epoch ?? 0 }
  programExits(net, b)
  for (let at = 0; at < 300; at += 5) net.report(c, { type: 'preparing', ...about, line: 'packing 3 GB' }).wait(5000)
  t.is(net.count('result'), 0)
  const output = { sha256: 'c'.repeat(64), sizeBytes: 12e9 }
  net.report(c, { type: 'stopped', ...about, output, log: undefined })
  t.deepEqual(
    net.last('result', b).outputs.map(({ peer }) => peer),
    [a, b, c]
  )
  net.wait(3_600_000)
  t.is(net.node(c).row()?.phase, 'ended', 'the output is still there')
})
