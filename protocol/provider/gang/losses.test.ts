import test from 'ava'
import type { Members, Message } from '../../messages/messages.ts'
import { JOB, peers, REQUESTER } from '../_fixtures.ts'
import { Net, programExits } from '../_net.ts'
import { GangPhase } from '../gang-phases.ts'

const [a, b, c] = peers as [string, string, string]

/**
 * A gang of three with a as the lead, which continues with `minNodes` members. The requester sends member lists back.
 */
function formed(minNodes = 1, count = 3, perNode = false): Net {
  const net = new Net(count)
  const order = [...net.nodes.keys()]
  net.form(order, {}, { minNodes, perNode, head: a, driver: a, delegates: order })
  return net
}

const lostIn = (net: Net, peer: string): Extract<Message, { type: 'members' }>['lost'] =>
  net.sent
    .flatMap(({ from, to, body }) => (from === a && to === peer && body.type === 'members' ? [body.lost] : []))
    .at(-1) ?? []

test('a member that is silent for 10 s is lost, and the program continues', (t) => {
  const net = formed()
  net.dead.add(c)
  net.wait(12_000)
  t.is(net.node(a).gang()?.phase, 'running')
  t.like(net.node(a).gang()?.lost, [{ peer: c, cause: 'provider-lost' }])
  t.is(net.count('finish'), 0)
  t.deepEqual(
    lostIn(net, b).map(({ peer }) => peer),
    [c]
  )
  t.deepEqual(
    lostIn(net, REQUESTER).map(({ peer }) => peer),
    [c]
  )
  for (const peer of [a, b]) t.like(net.did('closeTunnel', peer), [{ peer: c }])
  t.true(net.events(a).includes('member:lost'))
  programExits(net, a)
  t.like(net.last('result', a), { outcome: { cause: 'succeeded' } })
  t.deepEqual(
    net.last('result', a).outputs.map(({ peer }) => peer),
    [a, b],
    'the lost member is not waited for'
  )
})

test('a member list is repeated until it was sent back, and one with the same number changes nothing', (t) => {
  const net = formed()
  net.lose = ({ body, to }) => body.type === 'members' && to === b
  net.dead.add(c)
  net.wait(14_000)
  t.is(net.did('closeTunnel', b).length, 0)
  t.true(net.count('members', a, b) > 1)
  net.lose = () => false
  net.wait(10_000)
  t.like(net.did('closeTunnel', b), [{ peer: c }])
  net.wait(31_000)
  const count = net.count('members', a, b)
  net.wait(60_000)
  t.is(net.count('members', a, b), count, 'b has sent it back')
  net.node(b).hear(a, {
    type: 'members',
    job: JOB,
    attempt: 1,
    number: 1,
    lost: [{ peer: a, cause: 'provider-lost', detail: '' }]
  })
  t.is(net.did('closeTunnel', b).length, 1, 'a list of the same number changes nothing')
})

test('a lost member that comes back ends its lease as released, billed for what was signed', (t) => {
  const net = formed()
  net.dead.add(c)
  net.wait(12_000)
  net.dead.delete(c)
  net.wait(2_000)
  const end = net.last('leaseEnd', c)
  t.is(end.cause, 'released')
  t.is(end.receipt?.body.unitMs, 0)
  t.is(net.count('leaseEndAck', a, c), 1, 'its late LeaseEnd is acknowledged')
  t.is(net.node(a).gang()?.phase, 'running')
  t.is(net.node(b).row()?.phase, 'running')
})

for (const [cause, goesOn] of [
  ['restarted', true],
  ['runtime-failed', true],
  ['out-of-memory', true],
  ['stopped', true],
  ['term-over', false],
  ['driver-lost', false],
  ['released', false],
  ['data-failed', false]
] as const) {
  test(`a member whose lease ends as ${cause} ${goesOn ? 'is lost, and the attempt continues' : 'ends the attempt'}`, (t) => {
    const net = formed()
    const { epoch = 0 } = net.node(c).row() ?? {}
    const end = {
      type: 'leaseEnd',
      job: JOB,
      attempt: 1,
      epoch,
      cause,
      detail: 'why',
      output: undefined,
      receipt: undefined
    } as const
    net.node(a).hear(c, end)
    t.is(net.node(a).gang()?.phase, goesOn ? GangPhase.running : GangPhase.finishing)
    t.deepEqual(net.node(a).gang()?.lost, goesOn ? [{ peer: c, cause, detail: 'why' }] : undefined)
  })
}

test('with fewer than minNodes members the attempt ends as provider-lost', (t) => {
  const net = formed(2)
  net.dead.add(c)
  net.wait(12_000)
  t.is(net.node(a).gang()?.phase, 'running')
  net.dead.add(b)
  net.wait(12_000)
  t.like(net.node(a).gang()?.outcome, { cause: 'provider-lost', peer: b })
})

test('a lost member ends the attempt without minNodes, with ranks, and before the start', (t) => {
  for (const net of [formed(0), formed(1, 3, true)]) {
    net.dead.add(c)
    net.wait(12_000)
    t.like(net.node(a).gang()?.outcome, { cause: 'provider-lost', peer: c })
  }
  const early = new Net(3)
  early.withhold = (effect, node) => effect.type === 'startWork' && node === c
  early.form([a, b, c], {}, { minNodes: 1, head: a, driver: a, delegates: [a, b, c] })
  early.dead.add(c)
  early.wait(17_000)
  t.like(early.node(a).gang()?.outcome, { cause: 'not-started', peer: c })
})

test('an attempt cannot continue without its head', (t) => {
  const net = new Net(3)
  net.form([a, b, c], {}, { minNodes: 1 })
  net.dead.add(a)
  net.wait(12_000)
  t.like(net.node(b).gang()?.outcome, { cause: 'provider-lost', peer: a })
})

test('a preparation that fails while the program runs counts as a failure of the runtime', (t) => {
  const net = formed()
  const { lease, epoch } = net.node(a).about()
  net.report(a, {
    type: 'workFailed',
    lease,
    epoch,
    cause: 'preparing-failed',
    detail: 'its disk is full',
    lastLines: []
  })
  t.like(net.last('finish', a).outcome, { cause: 'runtime-failed', peer: a, detail: 'its disk is full' })
})

test('if all others are silent at once, the lead waits 60 s and then continues alone', (t) => {
  const net = formed()
  net.dead.add(b).add(c)
  net.wait(40_000)
  t.is(net.node(a).gang()?.lost, undefined)
  net.wait(25_000)
  t.deepEqual(
    net
      .node(a)
      .gang()
      ?.lost?.map(({ peer }) => peer),
    [b, c]
  )
  t.is(net.node(a).gang()?.phase, 'running')
})

test('member lists are only accepted from the lead', (t) => {
  const net = formed()
  const lost = [{ peer: c, cause: 'provider-lost' as const, detail: '' }]
  const list: Members = { type: 'members', job: JOB, attempt: 1, number: 1, lost }
  for (const from of [c, REQUESTER, 'mallory']) net.node(b).hear(from, list)
  t.is(net.did('closeTunnel', b).length, 0)
  net.node(a).hear('mallory', list)
  t.is(net.node(a).gang()?.lost, undefined)
  t.deepEqual(net.phases(), ['running', 'running', 'running'])
})

test('nobody signs renewals for a lost member', (t) => {
  const net = formed()
  net.dead.add(c)
  net.wait(12_000)
  net.dead.delete(c)
  const { epoch = 0 } = net.node(c).row() ?? {}
  for (const peer of [a, b]) {
    const sent = net
      .node(peer)
      .hear(c, { type: 'renewAsk', job: JOB, attempt: 1, epoch, unitMs: 20_000 })
      .sent('refusal')
    t.like(sent, [{ to: c, body: { of: 'renewAsk', code: 'not-member' } }])
  }
})
