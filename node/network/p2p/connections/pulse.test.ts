import { type Connection, type Stream, StreamMessageEvent } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { createPulse } from './pulse.ts'

const PEER = '12D3KooWQ1MumfgjT6rjL46oxaZqagekbWoHopdsJT6b5pZf6cyC'
const RELAY = '12D3KooWGiBTjiJGNsncmz5EwbRGY6TaD8HdquMg7bVUc24xDcHG'

const came = (bytes: number) => new StreamMessageEvent(new Uint8Array(bytes))

/** A connection that never answers by itself, and what happened to it. */
function fakeConnection(peer: string, address: string) {
  const seen = { asked: 0, closed: false }
  const line = new EventTarget()
  const connection = {
    remotePeer: peerIdFromString(peer),
    remoteAddr: multiaddr(address),
    status: 'open',
    streams: [],
    maConn: line,
    newStream: async () => {
      seen.asked++
      return await new Promise(() => {})
    },
    abort: () => (seen.closed = true)
  }
  return { connection: connection as unknown as Connection, seen, line }
}

/** A pulse with these connections, and a clock that only the test moves. */
function watching(t: ExecutionContext, ...connections: Array<ReturnType<typeof fakeConnection>>) {
  let now = 0
  const kernel = { retransmissions: 0, isAcknowledging: false }
  const slowAt: number[] = []
  const relays: string[] = []
  const all = connections.map(({ connection }) => connection)
  const getConnections = (peer?: { toString: () => string }) =>
    peer === undefined ? all : all.filter(({ remotePeer }) => remotePeer.toString() === peer.toString())
  const node = { getConnections, addEventListener: () => {} } as never
  const pulse = createPulse(
    node,
    { protocols: ['/job'], relays: () => relays },
    () => slowAt.push(now),
    () => now,
    { retransmissionsTo: () => kernel.retransmissions, isAcknowledging: () => kernel.isAcknowledging }
  )
  pulse.start()
  t.teardown(() => pulse.stop())
  /** Lets seconds pass, each with a look. `each` is called before it. */
  const pass = (seconds: number, each = () => {}): void => {
    for (let second = 0; second < seconds; second++) {
      now += 1000
      each()
      pulse.tick()
    }
  }
  return { pulse, pass, kernel, slowAt, relays }
}

test('connections of a peer that falls silent are checked, with the relay between, and dead ones are closed', (t) => {
  const relayed = fakeConnection(PEER, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}/p2p-circuit/p2p/${PEER}`)
  const relay = fakeConnection(RELAY, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}`)
  const { pulse, pass } = watching(t, relayed, relay)
  pulse.sent(PEER)
  pulse.heard(PEER)
  pass(2)
  pulse.sent(PEER)
  t.is(relayed.seen.asked, 0, 'a peer that was heard lately, or never, is left alone')
  pass(1)
  pulse.sent(PEER)
  t.deepEqual([relayed.seen.asked, relay.seen.asked], [1, 1])
  pass(4, () => relay.line.dispatchEvent(came(10)))
  t.true(relayed.seen.closed)
  t.false(relay.seen.closed, 'it still says something')
})

test('a connection is kept while data comes on it, or while a slow line still takes what waits for it', (t) => {
  for (const sign of [() => came(10), () => new Event('drain')]) {
    const slow = fakeConnection(PEER, '/ip4/45.3.0.1/tcp/4101')
    const { pulse, pass } = watching(t, slow)
    pulse.heard(PEER)
    pass(3)
    pulse.sent(PEER)
    for (let second = 0; second < 60; second++) {
      pass(1, () => slow.line.dispatchEvent(sign()))
      pulse.sent(PEER)
    }
    t.false(slow.seen.closed)
    pass(20, () => pulse.sent(PEER))
    t.true(slow.seen.closed, 'dead after its last sign of life')
  }
})

test('a line that is busy with a transfer may stand still for some seconds', (t) => {
  for (const { bytes, isClosed } of [
    { bytes: 10, isClosed: true },
    { bytes: 1 << 20, isClosed: false }
  ]) {
    const line = fakeConnection(PEER, '/ip4/45.3.0.1/tcp/4101')
    const { pulse, pass } = watching(t, line)
    pass(1)
    line.line.dispatchEvent(came(bytes))
    pulse.heard(PEER)
    pass(3)
    pulse.sent(PEER)
    pass(8)
    t.is(line.seen.closed, isClosed, `${bytes} bytes`)
    pass(10)
    t.true(line.seen.closed)
  }
})

test('a busy line is closed in time for the next one if the kernel repeats its data in vain', (t) => {
  for (const { retransmissions, isClosed } of [
    { retransmissions: 3, isClosed: false },
    { retransmissions: 4, isClosed: true }
  ]) {
    const line = fakeConnection(PEER, '/ip4/45.3.0.1/tcp/4101')
    line.connection.streams.push({ protocol: '/job' } as Stream)
    const { pass, kernel } = watching(t, line)
    pass(1)
    line.line.dispatchEvent(came(1 << 20))
    kernel.retransmissions = retransmissions
    pass(5)
    t.is(line.seen.closed, isClosed, `${retransmissions} times`)
  }
})

test('a connection on which not even libp2p’s own pings come back is closed', (t) => {
  const dead = fakeConnection(PEER, '/ip4/45.3.0.1/tcp/4101')
  const { pass } = watching(t, dead)
  pass(30)
  dead.line.dispatchEvent(came(10))
  pass(40)
  t.deepEqual(dead.seen, { asked: 0, closed: false })
  pass(10)
  t.true(dead.seen.closed)
})

test('a connection whose answers take longer and longer is kept, and closed once none comes', (t) => {
  const slow = fakeConnection(PEER, '/ip4/45.3.0.1/tcp/4101')
  slow.connection.streams.push({ protocol: '/job' } as Stream)
  const { pass } = watching(t, slow)
  pass(1)
  for (const answerSeconds of [2, 6, 12]) {
    pass(1)
    pass(answerSeconds - 1)
    pass(1, () => slow.line.dispatchEvent(came(10)))
    t.false(slow.seen.closed, `${answerSeconds} s`)
  }
  t.is(slow.seen.asked, 3)
  pass(16)
  t.true(slow.seen.closed)
})

test('a silent peer whose host acknowledges is slow and keeps its connection, for a minute', (t) => {
  const direct = fakeConnection(PEER, '/ip4/45.3.0.2/tcp/4101')
  const { pulse, pass, kernel, slowAt } = watching(t, direct)
  kernel.isAcknowledging = true
  pulse.heard(PEER)
  pass(55, () => pulse.sent(PEER))
  t.deepEqual([direct.seen.closed, slowAt.at(-1)], [false, 55_000])
  t.true(slowAt.includes(9000), 'it is known before a job gives up the member')
  pass(10, () => pulse.sent(PEER))
  t.deepEqual([direct.seen.closed, slowAt.at(-1)], [true, 59_000])
})

test('behind a relay, a silent peer is slow only while it answers pings', (t) => {
  const relayed = fakeConnection(PEER, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}/p2p-circuit/p2p/${PEER}`)
  const { pulse, pass, kernel, slowAt } = watching(t, relayed)
  kernel.isAcknowledging = true
  pulse.heard(PEER)
  pass(20, () => {
    pulse.sent(PEER)
    relayed.line.dispatchEvent(came(32))
  })
  t.deepEqual([relayed.seen.closed, slowAt.at(-1)], [false, 20_000])
  pass(8, () => pulse.sent(PEER))
  t.deepEqual([relayed.seen.closed, slowAt.at(-1)], [true, 22_000])
})

/** A peer that was heard through a relay, and a node that sends to it every second. */
function behindRelay(t: ExecutionContext) {
  const relayed = fakeConnection(PEER, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}/p2p-circuit/p2p/${PEER}`)
  const relay = fakeConnection(RELAY, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}`)
  const { pulse, pass, slowAt } = watching(t, relayed, relay)
  pass(1)
  pulse.heard(PEER)
  const close = ({ connection }: typeof relay): void => void Object.assign(connection, { status: 'closed' })
  const send = (seconds: number, each = () => {}): void =>
    pass(seconds, () => {
      pulse.sent(PEER)
      each()
    })
  return { relayed, relay, pulse, slowAt, close, send }
}

test('a peer whose relay has gone counts as slow for a minute, also after its connection has closed', (t) => {
  const { relayed, relay, pulse, slowAt, close, send } = behindRelay(t)
  send(6)
  t.deepEqual(slowAt, [5000, 6000, 7000], 'it is known before a job gives up the member')
  close(relay)
  close(relayed)
  pulse.forget(PEER)
  send(70)
  t.deepEqual([slowAt.length, slowAt.at(-1)], [56, 60_000])
})

test('a peer that is heard again after its relay has gone gets no more time when it falls silent', (t) => {
  const { relayed, relay, pulse, slowAt, close, send } = behindRelay(t)
  send(6)
  close(relay)
  close(relayed)
  send(6)
  pulse.heard(PEER)
  send(20)
  t.is(slowAt.at(-1), 13_000)
})

test('a silent peer whose relay answers is not slow', (t) => {
  const { relayed, relay, slowAt, close, send } = behindRelay(t)
  const answer = () => relay.line.dispatchEvent(came(10))
  send(6, answer)
  close(relayed)
  send(30, answer)
  t.deepEqual(slowAt, [])
})

for (const [relayIs, retransmissions, closedAfterSeconds] of [
  ['gone', 4, 8],
  ['hung', 0, 20]
] as const) {
  test(`an idle node drops a relay that is ${relayIs} after ${closedAfterSeconds} seconds, and no sooner`, (t) => {
    const relay = fakeConnection(RELAY, `/ip4/45.3.0.1/tcp/4101/p2p/${RELAY}`)
    const { pass, kernel, relays } = watching(t, relay)
    relays.push(RELAY)
    pass(1)
    kernel.retransmissions = retransmissions
    pass(closedAfterSeconds - 1)
    t.false(relay.seen.closed)
    pass(1)
    t.true(relay.seen.closed)
  })
}
