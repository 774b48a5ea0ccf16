import { randomBytes } from 'node:crypto'
import test from 'ava'
import type { Endpoint, RelayPoint } from '../../../protocol/messages/messages.ts'
import { makeMember, openSocket, type TestMember, TestRelay } from './_net.ts'
import { type PongInfo, endpointKey, Prober } from './prober.ts'
import { decodeProbe, encodePing, encodePong, encodeRelays, PROBE_BYTES, probeKeys, tagOf } from './probe-wire.ts'

const secret = randomBytes(32)
const id = randomBytes(8)
const probe = { id, isPublic: false, own: { address: '203.0.113.9', port: 40000 } }

test('probes keep their values, fit only the key and direction they were made for, and look like no tunnel datagram', (t) => {
  const here = probeKeys(secret, true)
  const there = probeKeys(secret, false)
  const ping = encodePing(here.send, probe, 1472)
  t.is(ping.length, 1472)
  t.is(tagOf(ping), there.receive.tag.toString('latin1'))
  t.deepEqual(decodeProbe(there.receive, ping), { type: 'ping', ...probe, bytes: 1472 })
  t.is(decodeProbe(here.receive, ping), undefined, 'sent back to its sender')
  for (const address of ['203.0.113.7', '2001:db8::7']) {
    const pong = { id, isPublic: true, heldUs: 1234, mapped: { address, port: 51820 } }
    const bytes = encodePong(there.send, pong)
    t.deepEqual(decodeProbe(here.receive, bytes), { type: 'pong', ...pong })
    t.is(bytes.length, PROBE_BYTES)
    t.true((bytes[0] ?? 0) > 4)
  }
  ping[100] = 1
  t.is(decodeProbe(there.receive, ping), undefined, 'changed on the way')
  t.is(tagOf(Buffer.from([1, 0, 0, 0])), undefined)
})

test('a list of relays arrives as far as it fits into a datagram, without those that have no address', (t) => {
  const here = probeKeys(secret, true)
  const there = probeKeys(secret, false)
  const relays = Array.from({ length: 20 }, (_, n) => ({
    peer: `12D3KooW${String(n).padStart(44, 'x')}`,
    address: n === 1 ? 'relay.example' : `203.0.113.${n}`,
    port: 4101,
    rttUs: n
  }))
  const bytes = encodeRelays(here.send, relays)
  t.true(bytes.length < 1232, `${bytes.length} bytes`)
  t.deepEqual(decodeProbe(there.receive, bytes), {
    type: 'relays',
    relays: relays.slice(0, 12).toSpliced(1, 1)
  })
})

test('a ping that the receiver refuses gets no answer, and garbage does no harm', async (t) => {
  const a = await openSocket(t)
  const b = await openSocket(t)
  const here = new Prober(a.port, true)
  const there = new Prober(b.port, true)
  let mayAnswer = false
  here.add('b', probeKeys(secret, true), () => undefined)
  const refused = Promise.withResolvers()
  there.add('a', probeKeys(secret, false), () => {
    if (mayAnswer) return undefined
    refused.resolve(undefined)
    throw new Error('not now')
  })
  const answers: string[] = []
  here.ping('b', b.at, () => answers.push('early'))
  await refused.promise
  mayAnswer = true
  for (const bytes of [Buffer.alloc(0), randomBytes(PROBE_BYTES), encodePing(probeKeys(id, true).send, probe)])
    a.port.send(bytes, b.at)
  const { mapped } = await new Promise<PongInfo>((resolve) => here.ping('b', b.at, resolve))
  t.deepEqual(mapped, a.at)
  t.deepEqual(answers, [])
})

test('two members find each other, and each tunnel accepts the other’s address before it is told to use it', async (t) => {
  const a = await makeMember(t, 'a')
  const b = await makeMember(t, 'b')
  a.open(b, secret)
  b.open(a, secret)
  await Promise.all([a.uses(b, b.at), b.uses(a, a.at)])
  t.is(a.towards(b), endpointKey(b.at))
  t.is(b.towards(a), endpointKey(a.at))
  const view = a.paths.pair('b')?.view()
  t.true((view?.foundMs ?? 0) > 0)
  t.like(view, { used: 0, candidates: [{ ...b.at, kind: 'public' }] })
})

test('a tunnel gets the largest MTU that passes, and a smaller one when the path takes less', async (t) => {
  let fits = 1500
  const lets = (_: unknown, bytes: number): boolean => bytes + 28 <= fits
  const changed = { resolve: () => {} }
  const a = await makeMember(t, 'a', { lets, onMtu: () => changed.resolve() })
  const b = await makeMember(t, 'b')
  const mtuIs = async (mtu: number): Promise<void> => {
    while (a.paths.pair('b')?.mtu !== mtu) await new Promise<void>((resolve) => (changed.resolve = resolve))
  }
  a.open(b, secret)
  b.open(a, secret)
  t.is(a.paths.pair('b')?.mtu, 1280)
  await mtuIs(1420)
  fits = 1450
  await mtuIs(1320)
  t.pass()
})

test('a member whose address nobody knows is found by its own pings', async (t) => {
  const a = await makeMember(t, 'a')
  const b = await makeMember(t, 'b')
  a.open(b, secret, [])
  b.open(a, secret)
  await Promise.all([a.uses(b, b.at), b.uses(a, a.at)])
  t.is(a.towards(b), endpointKey(b.at))
})

test('members begin over a relay, change to the direct path when it answers, and back when it is cut', async (t) => {
  let isDirect = false
  const relay = new TestRelay(t)
  const lets = ({ port }: { port: number }): boolean => isDirect || relay.ports.includes(port)
  const a = await makeMember(t, 'a', { lets, relays: relay.for('a') })
  const b = await makeMember(t, 'b', { lets, relays: relay.for('b') })
  a.open(b, secret)
  b.open(a, secret)
  await Promise.all([a.uses(b, 'relay'), b.uses(a, 'relay')])
  t.true(relay.ports.includes(a.tunnel.get('b')?.to.port ?? 0))
  isDirect = true
  await Promise.all([a.uses(b, b.at), b.uses(a, a.at)])
  isDirect = false
  await Promise.all([a.uses(b, 'relay'), b.uses(a, 'relay')])
})

test('if the direct path is cut, members go on over a relay that they did not need before', async (t) => {
  let isDirect = true
  const relay = new TestRelay(t)
  const lets = ({ port }: { port: number }): boolean => isDirect || relay.ports.includes(port)
  const a = await makeMember(t, 'a', { lets, relays: relay.for('a') })
  const b = await makeMember(t, 'b', { lets, relays: relay.for('b') })
  a.open(b, secret)
  b.open(a, secret)
  await Promise.all([a.uses(b, b.at), b.uses(a, a.at)])
  isDirect = false
  await Promise.all([a.uses(b, 'relay'), b.uses(a, 'relay')])
  t.true(relay.ports.includes(Number(a.towards(b)?.split(' ')[1])), 'the tunnel goes there too')
})

test('a member whose public address has changed asks for the new one and tells it over a relay', async (t) => {
  const relay = new TestRelay(t)
  const asked = Promise.withResolvers<void>()
  const a = await makeMember(t, 'a', { relays: relay.for('a') })
  let isCut = false
  // What b sends directly arrives only once a has sent something to b's new address.
  const isKnown = (): boolean => a.paths.pair('b')?.has(b.at) === true
  const lets = ({ port }: { port: number }): boolean => !isCut && (port !== a.at.port || isKnown())
  const askOwnAddress = async () => {
    asked.resolve()
    return b.at
  }
  const b: TestMember = await makeMember(t, 'b', { lets, relays: relay.for('b'), askOwnAddress })
  a.open(b, secret, [])
  b.open(a, secret)
  await Promise.all([a.uses(b, 'relay'), b.uses(a, 'relay')])
  isCut = true
  await asked.promise
  isCut = false
  await a.when(() => a.towards(b) === endpointKey(b.at) && a.paths.pair('b')?.used?.kind === 'public')
  t.is(a.paths.pair('b')?.used?.key, endpointKey(b.at))
})

test('a member cannot have pings sent to any number of addresses', async (t) => {
  const sent = new Set<number>()
  const b = await openSocket(t)
  // Only what goes to this test's own socket really leaves.
  const lets = ({ port }: { port: number }): boolean => {
    sent.add(port)
    return port === b.at.port
  }
  const a = await makeMember(t, 'a', { lets })
  a.open({ name: 'b', at: b.at }, secret)
  const { send } = probeKeys(secret, false)
  for (let port = 20_000; port < 20_100; port++) {
    b.port.send(encodePing(send, { id, isPublic: false, own: { address: '127.0.0.1', port } }), a.at)
  }
  const prober = new Prober(b.port, true)
  prober.add('a', probeKeys(secret, false), () => undefined)
  await new Promise<PongInfo>((resolve) => prober.ping('a', a.at, resolve))
  await a.uses({ name: 'b' }, b.at)
  t.true(sent.size < 10, `${sent.size} addresses`)
})

test('a member that claims another one’s address does not get its datagrams', async (t) => {
  const a = await makeMember(t, 'a')
  const liar = await makeMember(t, 'liar')
  const victim = await makeMember(t, 'victim')
  const other = randomBytes(32)
  a.open(liar, other, [victim.at])
  a.open(victim, secret)
  victim.open(a, secret)
  await a.uses(victim, victim.at)
  await a.when(() => a.towards(victim) === endpointKey(victim.at))
  t.is(a.paths.pathOf('liar'), undefined)
  liar.open(a, other)
  await a.uses(liar, liar.at)
  t.deepEqual(a.paths.pathOf('liar')?.candidates, [liar.at])
})

test('a peer cannot have datagrams sent anywhere by calling an address a relay', async (t) => {
  const joined: string[] = []
  const tried = Promise.withResolvers<void>()
  const join = async ({ address }: RelayPoint) => {
    joined.push(address)
    tried.resolve()
    throw new Error('refused')
  }
  const mayUse = ({ address }: Endpoint) => address === '127.0.0.1'
  const a = await makeMember(t, 'a', {
    mayUse,
    isPublic: false,
    relays: { self: 'a', own: [], find: () => [], isHard: true, join }
  })
  const relays = ['127.0.0.2', '127.0.0.1'].map((address) => ({ peer: address, address, port: 443, rttUs: 0 }))
  void a.paths.open({ peer: 'b', presharedKey: randomBytes(32), initiate: true, endpoints: [], relays })
  await tried.promise
  t.deepEqual(joined, ['127.0.0.1'])
})

test('members try a relay that both got to know only while the job ran', async (t) => {
  const near: RelayPoint = { peer: 'near', address: '127.0.0.1', port: 443, rttUs: 1 }
  const joined = ['a', 'b'].map((self) => {
    const { promise, resolve } = Promise.withResolvers<RelayPoint>()
    const join = async (point: RelayPoint) => {
      if (point.peer === near.peer) resolve(point)
      throw new Error('refused')
    }
    return { promise, relays: { self, own: [], find: () => [near], isHard: false, join } }
  })
  const a = await makeMember(t, 'a', joined[0])
  const b = await makeMember(t, 'b', joined[1])
  a.open(b, secret)
  b.open(a, secret)
  for (const { promise } of joined) t.like(await promise, { address: near.address, port: near.port })
})
