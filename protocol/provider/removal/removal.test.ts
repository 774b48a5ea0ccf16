import test from 'ava'
import type { Report } from '../../inputs.ts'
import type { Commit, Message, PeerId } from '../../messages/messages.ts'
import { Bench, running } from '../_bench.ts'
import { awardOf, commitOf, JOB, named, NEEDS, peers, REQUESTER, signedBy } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'
import { peersOfProvider } from './removal.ts'

const [a, b, c] = peers as [PeerId, PeerId, PeerId]
const removed = (...peers: PeerId[]): Report => ({ type: 'peersRemoved', peers, isSelfRemoved: false })

/** A running gang of three, with `a` as its lead. */
function formed(fields: Partial<Commit> = {}): Net {
  const net = new Net(3)
  net.form([a, b, c], {}, { head: a, driver: a, delegates: [a, b, c], ...fields })
  return net
}

function remove(net: Net, peer: PeerId): Net {
  net.dead.add(peer)
  for (const other of net.nodes.keys()) if (other !== peer) net.report(other, removed(peer))
  return net
}

test("a removed requester's hold is released, and others' are not", (t) => {
  const bench = new Bench()
  bench.granted()
  t.deepEqual(peersOfProvider(bench.state), [REQUESTER])
  t.is(bench.report(removed('other')).row()?.phase, 'held')
  t.is(bench.report(removed(REQUESTER)).row()?.phase, 'over')
  t.deepEqual(peersOfProvider(bench.state), [])
})

test('a removed requester loses its place in the queue, and its reservation', (t) => {
  const bench = running()
  for (const requester of ['eve', 'ben']) {
    const offer = { type: 'jobOffer', ...named('t-2', requester), attempt: 1, name: 'x', needs: NEEDS, waits: true }
    bench.hear(requester, { ...offer, addrs: [] } as Message).wait(10)
  }
  const queued = (): PeerId[] => bench.state.live.queue?.waiting.map(({ requester }) => requester) ?? []
  t.deepEqual(queued(), ['eve', 'ben'])
  const [first] = bench.report(removed(REQUESTER)).stopped().sent('free')
  const called = first?.to ?? ''
  const other = called === 'eve' ? 'ben' : 'eve'
  t.true(peersOfProvider(bench.state).includes(called))
  t.like(bench.report(removed(called)).sent('free'), [{ to: other }])
  t.false(peersOfProvider(bench.state).includes(called))
})

test("a removed requester's lease ends with 30 s of grace, and a repeated report does not extend that", (t) => {
  const bench = running({ graceMs: 600_000 })
  t.like(bench.report(removed(REQUESTER)).did('stopWork'), [{ pack: true, graceMs: 30_000, withinMs: 30_000 }])
  t.like(bench.row()?.ending, { reasonCode: 'requester-removed' })
  t.deepEqual(bench.wait(5000).report(removed(REQUESTER)).records, [])
  t.like(bench.wait(25_000).did('stopWork'), [{ withinMs: 0 }])
})

test('a grace period that has begun is cut to 30 s', (t) => {
  const bench = running({ graceMs: 600_000 })
  t.like(bench.hear(REQUESTER, { type: 'release', job: JOB, attempt: 1, cause: 'stopped' }).did('stopWork'), [
    { graceMs: 600_000 }
  ])
  t.like(bench.wait(1000).report(removed(REQUESTER)).did('stopWork'), [{ withinMs: 30_000 }])
})

test('a removed provider frees its units', (t) => {
  const bench = running({ graceMs: 600_000 }).report({ type: 'peersRemoved', peers: [REQUESTER], isSelfRemoved: true })
  t.like(bench.did('stopWork'), [{ withinMs: 30_000 }])
  t.like(bench.stopped().row()?.end, { reasonCode: 'provider-removed' })
})

test('with enough members left, the program continues without a removed one', (t) => {
  const net = remove(formed({ minNodes: 2 }), c)
  t.like(net.node(a).gang(), { phase: 'running', lost: [{ peer: c, reasonCode: 'provider-removed' }] })
  for (const peer of [a, b]) t.like(net.did('closeTunnel', peer), [{ peer: c }])
  t.deepEqual(net.node(a).report(removed(c)).records, [])
  t.like(programExits(net, a).last('result', a), { outcome: { cause: 'succeeded' } })
})

for (const head of [a, c])
  test(`the attempt ends at once without a removed ${head === c ? 'head' : 'member'} that it needs`, (t) => {
    const net = remove(formed({ head, minNodes: head === c ? 1 : 0 }), c)
    t.like(net.last('result', a).outcome, { cause: 'provider-lost', peer: c, reasonCode: 'provider-removed' })
    t.like(net.did('closeTunnel', a), [{ peer: c }])
  })

test('a member closes its tunnel although its lead does not know of the removal', (t) => {
  const net = formed({ minNodes: 1 }).report(b, removed(c))
  t.like(net.did('closeTunnel', b), [{ peer: c }])
  t.is(net.node(b).row()?.phase, 'running')
})

test('members leave a removed lead while the requester is offline', (t) => {
  const net = formed()
  net.away = true
  remove(net, a)
  for (const peer of [b, c]) {
    t.like(net.did('closeTunnel', peer), [{ peer: a }])
    t.like(net.node(peer).row()?.end, { cause: 'driver-lost', reasonCode: 'provider-removed' })
  }
})

test('fault-tolerant training continues without a removed lead', (t) => {
  const net = new Net(3)
  const order = [a, b, c]
  for (const peer of order)
    net.say(peer, awardOf({ needs: { ...NEEDS, nodes: 3, sync: 'local', minNodes: 2, perNode: true } }))
  const grants = order.map((peer) => signedBy(peer, net.last('leaseGrant', peer)))
  for (const peer of order) net.say(peer, commitOf(grants, { driver: a, delegates: order, perNode: true, minNodes: 2 }))
  for (const peer of order)
    net.report(peer, { type: 'syncReported', ...net.node(peer).about(), reported: { event: 'started' } })
  remove(net, a)
  t.like(net.did('closeTunnel', b), [{ peer: a }])
  t.is(net.node(b).row()?.phase, 'running')
})

test('an attempt with a removed member does not start', (t) => {
  const net = new Net(3)
  net.withhold = ({ type }, peer) => type === 'startWork' && peer === c
  net.form([a, b, c], {}, { head: a, driver: a, delegates: [a, b, c] })
  remove(net, c)
  t.like(net.node(a).gang()?.outcome, { cause: 'not-started', peer: c, reasonCode: 'provider-removed' })
  t.is(net.node(b).row()?.phase, 'ended')
})

test('the lead does not wait for the output of a removed member', (t) => {
  const net = formed()
  net.dead.add(b)
  t.is(programExits(net, a).count('result'), 0)
  t.true(peersOfProvider(net.node(a).state).includes(b))
  t.deepEqual(remove(net, b).last('result', a).holders, [a, c])
})
