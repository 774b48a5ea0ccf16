import { TUNNEL_MS } from '../../limits.ts'
import test from 'ava'
import { peers } from '../_fixtures.ts'
import { Net } from '../_net.ts'

const [a, b, c] = peers as [string, string, string]

/** Three members, of which `a` is the head and `b` the lead. Nothing arrives through the tunnel between two of them. */
function apart(...pair: string[]): Net {
  const net = new Net(3)
  net.apart = pair
  net.form()
  return net
}

test('Ray starts while the first packets are awaited, and Ready is sent once one has come from every other member', (t) => {
  const net = apart(a, c)
  t.is(net.did('startWork').length, 3)
  t.is(net.count('ready'), 0)
  t.is(net.did('startProgram').length, 0)
  net.report(a, { type: 'tunnelUp', ...net.node(a).about(), peer: c })
  t.deepEqual([net.count('ready', a), net.count('ready', c)], [1, 0])
  net.report(c, { type: 'tunnelUp', ...net.node(c).about(), peer: a })
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
})

for (const [title, one, other] of [
  ['two members', a, c],
  ['the lead and another member', b, c]
] as const) {
  test(`if ${title} cannot be joined, the attempt ends within seconds, unbilled, and names the pair`, (t) => {
    const net = apart(one, other)
    net.wait(TUNNEL_MS - 1000)
    t.deepEqual(net.phases(), ['leased', 'leased', 'leased'])
    net.wait(3000)
    t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
    const { outcome } = net.last('finish', b)
    t.like(outcome, { cause: 'not-started', detail: `udp between ${one} and ${other}` })
    t.deepEqual([outcome.peer, outcome.apart].sort(), [one, other])
    const ends = net.inbox.flatMap(({ body }) => (body.type === 'leaseEnd' ? [body] : []))
    t.true(ends.some((end) => end.apart === one || end.apart === other))
    t.true(ends.every((end) => end.receipt === undefined))
    t.is(net.did('startProgram').length, 0)
  })
}

test('what the node knows about the cause ends the attempt at once and is told; after the first packet it changes nothing', (t) => {
  const net = apart(a, c)
  const failed = { type: 'tunnelFailed', reason: 'no UDP gets out here' } as const
  net.report(a, { ...failed, ...net.node(a).about(), peer: b })
  t.deepEqual(net.phases(), ['leased', 'leased', 'leased'])
  net.report(a, { ...failed, ...net.node(a).about(), peer: c })
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
  t.like(net.last('finish', b).outcome, {
    peer: a,
    apart: c,
    detail: `udp between ${a} and ${c}: no UDP gets out at ${a}`
  })
})

test('the responder waits for an initiator that is slow to open its side', (t) => {
  const net = new Net(2)
  net.withhold = (effect) => effect.type === 'openTunnel'
  net.form()
  net.report(b, { type: 'tunnelOpen', ...net.node(b).about(), peer: a })
  net.wait(2 * TUNNEL_MS)
  t.deepEqual(net.phases(), ['leased', 'leased'])
  net.wait(2 * TUNNEL_MS)
  t.is(net.phases()[1], 'ended')
})

test('the responder counts from its last answer, because the initiator may not have got one yet', (t) => {
  const net = new Net(2)
  net.lose = ({ body }) => body.type === 'tunnelAnswer'
  net.withhold = (effect, node) => effect.type === 'openTunnel' && node === b
  net.form()
  net.report(b, { type: 'tunnelOpen', ...net.node(b).about(), peer: a })
  net.wait(TUNNEL_MS + 5000)
  t.deepEqual(net.phases(), ['leased', 'leased'])
  net.lose = () => false
  net.wait(8000)
  net.report(b, { type: 'tunnelUp', ...net.node(b).about(), peer: a })
  t.deepEqual(net.phases(), ['running', 'running'])
})

test('a pair that falls back to streams gets its time once more', (t) => {
  const net = apart(a, c)
  net.wait(TUNNEL_MS - 2000)
  net.report(a, { type: 'tunnelOpen', ...net.node(a).about(), peer: c })
  net.report(c, { type: 'tunnelOpen', ...net.node(c).about(), peer: a })
  net.wait(TUNNEL_MS - 2000)
  t.deepEqual(net.phases(), ['leased', 'leased', 'leased'])
  net.wait(4000)
  t.deepEqual(net.phases(), ['ended', 'ended', 'ended'])
})
