import type { Stream } from '@libp2p/interface'
import test, { type ExecutionContext } from 'ava'
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Commit, Endpoint, LeaseGrant, Signed } from '../../../protocol/messages/messages.ts'
import { commitOf, gpu, JOB, SETTINGS } from '../../../protocol/provider/_fixtures.ts'
import { sendFrame } from '../p2p/frames.ts'
import { makeNet, network, stopAll, type TestNode, until } from '../p2p/_net.ts'
import { createVerify } from '../p2p/identity.ts'
import { MeshPorts } from '../wireguard/ports.ts'
import { openSocket } from '../paths/_net.ts'
import type { DatagramPort } from '../paths/datagram-port.ts'
import { relayJoiner } from './client.ts'
import { TunnelRelays, type TunnelRelaysOptions } from './server.ts'
import { decodeBind, encodeBind, encodeRequest } from './wire.ts'

/** A member's grant for a job of the requester. */
function grantOf(member: TestNode, requester: TestNode): Signed<LeaseGrant> {
  const { versions } = SETTINGS
  const body: LeaseGrant = {
    type: 'leaseGrant',
    job: JOB,
    attempt: 1,
    requester: requester.p2p.self,
    units: [gpu('GPU-0')],
    epoch: 1,
    holdTtlMs: 15_000,
    priceMicroPerGpuHour: 1,
    versions,
    addrs: []
  }
  const signed = { from: member.p2p.self, issuedAt: Date.now(), expiresAt: Date.now() + 15_000, body }
  return { ...signed, bytes: sealEnvelope(signed, { network, sign: member.identity.sign }) }
}

/** The envelope of a Commit that has expired itself, as that of a running job has. */
function commitBytes(requester: TestNode, members: TestNode[], fields: Partial<Commit> = {}, ageMs = 600_000) {
  const grants = members.map((member) => grantOf(member, requester))
  return requester.seal(commitOf(grants, fields), Date.now() - ageMs, 60_000)
}

/** A relay, two members of a job of `requester`, and what they need to join. */
async function relayed(t: ExecutionContext, options: Partial<TunnelRelaysOptions> = {}) {
  const nodes = await makeNet(4)
  t.teardown(() => stopAll(nodes))
  const [relay, a, b, requester] = nodes as [TestNode, TestNode, TestNode, TestNode]
  const limits = { name: 'kelp-puffin', mbps: 100, maxPorts: 8 }
  const start = () =>
    new TunnelRelays({ network, verify: createVerify(), ports: new MeshPorts(), ...limits, ...options })
  const relays = start()
  let current = relays
  t.teardown(() => current.stop())
  const streams: Stream[] = []
  relay.p2p.handleRelayStream(async (stream, from) => {
    streams.push(stream)
    await current.serve(stream, from)
  })
  const restart = async () => {
    await current.stop()
    current = start()
  }
  const port = Number(relay.p2p.addrs()[0]?.split('/')[4])
  const point = { peer: relay.p2p.self, address: '127.0.0.1', port, rttUs: 0 }
  const commit = commitBytes(requester, [a, b])
  const join = (from: TestNode, to: TestNode, socket: DatagramPort, envelope = commit, onMoved = (_: Endpoint) => {}) =>
    relayJoiner(from.p2p, envelope)(point, to.p2p.self, socket, onMoved)
  return { relays, restart, streams, relay, a, b, requester, commit, join }
}

/** What a socket gets, binds aside, as `TEXT PORT`. */
function heard(port: DatagramPort): string[] {
  const lines: string[] = []
  port.listen((bytes, from) => {
    if (decodeBind(bytes) === undefined) lines.push(`${Buffer.from(bytes).toString()} ${from.port}`)
  })
  return lines
}

/** A tunnel's port whose datagrams leave from another address after `move`, as behind a router. */
function movable(sockets: DatagramPort[]) {
  let [at] = sockets
  const cookies: Buffer[] = []
  const port: DatagramPort = {
    send: (bytes, to) => {
      cookies.push(decodeBind(bytes)?.cookie ?? Buffer.alloc(0))
      at?.send(bytes, to)
    },
    listen: (handler) => {
      const ends = sockets.map((socket) => socket.listen(handler))
      return () => ends.forEach((end) => end())
    }
  }
  return { port, cookies, move: () => void (at = sockets[1]) }
}

test.serial('two members of a Commit exchange datagrams over a relay, and a changed address is followed', async (t) => {
  const { relays, streams, a, b, join } = await relayed(t)
  const [first, second, atB, stranger] = await Promise.all([openSocket(t), openSocket(t), openSocket(t), openSocket(t)])
  const atA = movable([first.port, second.port])
  const [toB, toA] = await Promise.all([join(a, b, atA.port), join(b, a, atB.port)])
  t.is(toB.relayName, 'kelp-puffin')
  const gotFirst = heard(first.port)
  const gotSecond = heard(second.port)
  const gotB = heard(atB.port)
  first.port.send(Buffer.from('from a'), toB)
  atB.port.send(Buffer.from('from b'), toA)
  await until(() => gotB.includes(`from a ${toA.port}`) && gotFirst.includes(`from b ${toB.port}`), 'both ways')
  t.deepEqual(await relays.usage(), { pairs: 1, bytes: 'from a'.length + 'from b'.length })

  stranger.port.send(Buffer.from('stranger'), toA)
  stranger.port.send(Buffer.from('stranger'), toB)
  const challenged = new Promise((resolve) => stranger.port.listen((bytes) => resolve(decodeBind(bytes)?.type)))
  const cookie = atA.cookies[0] ?? Buffer.alloc(0)
  stranger.port.send(encodeBind({ type: 'bind', cookie, challenge: Buffer.alloc(16) }), toB)
  t.is(await challenged, 'challenge')
  atB.port.send(Buffer.from('still'), toA)
  await until(() => gotFirst.includes(`still ${toB.port}`), 'an address that has not answered gets nothing')

  atA.move()
  toB.bind()
  const arrives = () => {
    atB.port.send(Buffer.from('moved'), toA)
    return gotSecond.includes(`moved ${toB.port}`)
  }
  await until(arrives, 'the new address')
  t.false([...gotFirst, ...gotSecond, ...gotB].some((line) => line.startsWith('stranger')))

  for (const stream of streams.splice(0)) stream.abort(new Error('the connection is lost'))
  await until(() => streams.length === 2, 'both members come back')
  atB.port.send(Buffer.from('back'), toA)
  await until(() => gotSecond.includes(`back ${toB.port}`), 'to the same ports')

  toB.close()
  await until(() => relays.count === 0, 'the relay ends when a member leaves')
})

test.serial('a relay serves only members of a job that all of them have granted', async (t) => {
  const { a, b, requester, join } = await relayed(t)
  const { port } = await openSocket(t)
  const refuses = async (reason: RegExp, attempt: Promise<unknown>) =>
    void (await t.throwsAsync(attempt, { message: reason }))
  await refuses(/does not have both members/, join(a, requester, port))
  await refuses(/does not have both members/, join(requester, a, port))
  const forged = commitOf([grantOf(a, requester), { ...grantOf(a, requester), from: b.p2p.self }])
  await refuses(/cannot verify/, join(a, b, port, a.seal(forged)))
  await refuses(/cannot verify/, join(a, b, port, Buffer.from('no envelope')))
  const flood = Array.from({ length: 60 }, () =>
    join(a, b, port, Buffer.from('no envelope')).catch((error: Error) => error.message)
  )
  t.true((await Promise.all(flood)).some((reason) => typeof reason === 'string' && /too many requests/.test(reason)))
})

test.serial('a member that leaves twice does not end the pair that has begun meanwhile', async (t) => {
  const { relays, streams, relay, a, b, commit, join } = await relayed(t)
  const atA = await openSocket(t)
  const atB = await openSocket(t)
  const { signal } = new AbortController()
  const first = await a.p2p.openRelayStream(relay.p2p.self)
  const leave = async () => await sendFrame(first, new Uint8Array(), signal)
  await sendFrame(first, encodeRequest({ peer: b.p2p.self, commit }), signal)
  await leave()
  const [toB, toA] = await Promise.all([join(a, b, atA.port), join(b, a, atB.port)])
  t.is(relays.count, 1)
  await leave()
  await first.close()
  await until(() => streams[0]?.status === 'closed', 'the relay has seen both')
  const got = heard(atB.port)
  const passes = () => {
    atA.port.send(Buffer.from('still'), toB)
    return got.includes(`still ${toA.port}`)
  }
  await until(passes, 'the pair goes on')
  t.is(relays.count, 1)
})

test.serial('members find each other again at a relay that has started anew', async (t) => {
  const { restart, a, b, commit, join } = await relayed(t)
  const atA = await openSocket(t)
  const atB = await openSocket(t)
  const atNewB = Promise.withResolvers<Endpoint>()
  const atNewA = Promise.withResolvers<Endpoint>()
  await Promise.all([join(a, b, atA.port, commit, atNewB.resolve), join(b, a, atB.port, commit, atNewA.resolve)])
  await restart()
  const [toB, toA] = await Promise.all([atNewB.promise, atNewA.promise])
  const got = heard(atB.port)
  atA.port.send(Buffer.from('again'), toB)
  await until(() => got.length > 0, 'the new ports are joined')
  t.deepEqual(got, [`again ${toA.port}`])
})

test.serial('the kernel relays no pair that has ended while it was told of it', async (t) => {
  const inKernel = new Set<string>()
  const asked = Promise.withResolvers<void>()
  const isSlow = Promise.withResolvers<void>()
  const privileged = {
    relay: async ({ id }: { id: string }) => {
      asked.resolve()
      await isSlow.promise
      inKernel.add(id)
    },
    relayedBytes: async () => 0,
    closeRelay: async (id: string) => void inKernel.delete(id)
  }
  const { relays, a, b, join } = await relayed(t, { privileged })
  const atA = await openSocket(t)
  const atB = await openSocket(t)
  const [toB] = await Promise.all([join(a, b, atA.port), join(b, a, atB.port)])
  await asked.promise
  toB.close()
  await until(() => relays.count === 0, 'the pair has ended')
  isSlow.resolve()
  await relays.stop()
  t.is(inKernel.size, 0)
})

test.serial('a relay opens no more ports than it may', async (t) => {
  const { a, b, requester, join } = await relayed(t, { maxPorts: 1 })
  const { port } = await openSocket(t)
  const commit = commitBytes(requester, [a, b, requester])
  t.truthy(await join(a, b, port, commit))
  await t.throwsAsync(join(a, requester, port, commit), { message: /no free port/ })
})

test.serial('a relay serves a job after the term of its Commit, which may have been raised', async (t) => {
  const { a, b, requester, join } = await relayed(t)
  const { port } = await openSocket(t)
  const terms = { ...commitOf([grantOf(a, requester)]).terms, termMs: 3_600_000 }
  await t.notThrowsAsync(join(a, b, port, commitBytes(requester, [a, b], { terms }, 5 * terms.termMs)))
})

test.serial('a pair ends at once when one of its sides is excluded', async (t) => {
  const { relays, a, b, requester, join } = await relayed(t)
  const [atA, atB] = await Promise.all([openSocket(t), openSocket(t)])
  await Promise.all([join(a, b, atA.port), join(b, a, atB.port)])
  relays.closePairsWith((peer) => peer === requester.p2p.self)
  t.is(relays.count, 1)
  relays.closePairsWith((peer) => peer === b.p2p.self)
  t.is(relays.count, 0)
})
