import test from 'ava'
import { peers, REQUESTER, SETTINGS } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'

const [a, b, c] = peers as [string, string, string]
const TEN_MINUTES_MS = 600_000

/** A gang whose sandboxes are kept for ten minutes if its program fails, with a as the lead. */
function formed(count = 1, fields: { perNode?: boolean; minNodes?: number } = {}, holdMs = TEN_MINUTES_MS): Net {
  const net = new Net(count)
  const order = [...net.nodes.keys()]
  net.form(order, { holdMs }, { head: a, driver: a, delegates: order, ...fields })
  return net
}

const toldRequester = (net: Net) =>
  net.sent.flatMap(({ to, body }) => (to === REQUESTER && body.type === 'heartbeat' && body.held ? [body.held] : []))

test('the sandbox of a program that failed is kept: the requester is told at once, and the end comes after the time', (t) => {
  const net = formed()
  t.is(net.last('started', a).holdMs, TEN_MINUTES_MS)
  programExits(net, a, 3)
  net.wait(10)
  t.like(toldRequester(net), [{ outcome: { cause: 'failed', exitCode: 3 }, leftMs: TEN_MINUTES_MS - 1 }])
  net.wait(TEN_MINUTES_MS - 1000)
  t.is(net.node(a).row()?.phase, 'lapsed', 'the lease goes on; this requester signs nothing')
  t.is(net.did('stopWork').length, 0)
  t.is(net.count('finish'), 0)
  net.wait(1000)
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 3 } })
})

test('a stop ends the inspection, and the failure stays the outcome', (t) => {
  const net = formed()
  programExits(net, a, 3)
  net.say(a, { type: 'release', job: net.named.job, attempt: 1, cause: 'stopped' })
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 3 } })
  net.wait(2 * TEN_MINUTES_MS)
  t.is(net.events(a).filter((event) => event === 'gang:decided').length, 1)
})

test('the term of the lease bounds the inspection', (t) => {
  const net = new Net(1)
  net.form([a], { holdMs: TEN_MINUTES_MS, termMs: 60_000 })
  programExits(net, a, 3)
  net.wait(61_000)
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 3 } })
})

test('no sandbox is kept of a program that succeeded or was stopped, nor of a job that does not ask for it', (t) => {
  const succeeded = formed()
  programExits(succeeded, a)
  t.like(succeeded.last('result', a), { outcome: { cause: 'succeeded' } })
  const stopped = formed()
  stopped.say(a, { type: 'release', job: stopped.named.job, attempt: 1, cause: 'stopped' })
  t.like(stopped.last('result', a), { outcome: { cause: 'stopped' } })
  const plain = formed(1, {}, 0)
  t.is(plain.last('started', a).holdMs, undefined)
  programExits(plain, a, 3)
  t.like(plain.last('result', a), { outcome: { cause: 'failed' } })
})

test('a provider that lets nobody into its jobs keeps no sandbox, and says so at the start', (t) => {
  const net = new Net(1)
  net.node(a).feed({ type: 'command', command: { type: 'setProvider', settings: { ...SETTINGS, attach: false } } })
  net.form([a], { holdMs: TEN_MINUTES_MS })
  t.is(net.last('started', a).holdMs, undefined)
  programExits(net, a, 3)
  t.like(net.last('result', a), { outcome: { cause: 'failed' } })
})

test('with perNode the first failure counts, while the other processes go on', (t) => {
  const net = formed(3, { perNode: true })
  net.wait(5500)
  programExits(net, c, 4)
  net.wait(1100)
  t.like(toldRequester(net).at(-1), { outcome: { exitCode: 4, peer: c } })
  programExits(net, b, 5)
  net.wait(60_000)
  t.is(net.did('stopWork').length, 0)
  net.wait(TEN_MINUTES_MS)
  t.like(net.last('result', a), { outcome: { exitCode: 4, peer: c } })
})

test('during an inspection another provider may be lost; the loss of the one where the program failed ends it', (t) => {
  const net = formed(3, { perNode: true })
  net.wait(5500)
  programExits(net, c, 4)
  net.wait(1100)
  net.dead.add(b)
  net.wait(15_000)
  t.is(net.count('finish'), 0)
  t.like(net.node(a).gang()?.lost, [{ peer: b }])
  net.dead.add(c)
  net.wait(120_000)
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 4, peer: c } })
})

test('a process that never starts during an inspection is one loss', (t) => {
  const net = new Net(3)
  net.lose = ({ to, body }) => to === b && body.type === 'started'
  const terms = { holdMs: TEN_MINUTES_MS, phaseTimeoutMs: 300_000 }
  net.form([a, b, c], terms, { head: a, driver: a, delegates: [a, b, c], perNode: true })
  net.wait(5500)
  programExits(net, c, 4)
  net.wait(120_000)
  t.is(net.events(a).filter((event) => event === 'member:lost').length, 1)
  t.is(net.count('finish'), 0)
})

test('a provider that restarts during an inspection tells how the program failed', (t) => {
  const net = formed()
  programExits(net, a, 3)
  net.restart(a)
  t.like(net.last('result', a), { outcome: { cause: 'failed', exitCode: 3 } })
})
