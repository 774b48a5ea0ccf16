import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { ConnectionEncrypter } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import {
  admit,
  appoint,
  copyOf,
  historyOf,
  KEYS,
  keyOf,
  listWith,
  NOW
} from '../../../protocol/network/members/_lab.ts'
import type { MemberList } from '../../../protocol/network/members/list.ts'
import { makeLine, makeNode, makeStranger, type TestNode, until } from '../p2p/_net.ts'
import { createIdentity, type Identity } from '../p2p/identity.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import { MemberGate } from './gate.ts'
import { type Hello, MAX_HELLO_BYTES, MAX_HELLO_RECORDS, MEMBER_NOISE, memberEncrypter } from './handshake.ts'
import { proofOf } from './keys.ts'
import { PAGE_RECORDS } from './sync.ts'

const anna = keyOf('anna')
const SECRET = randomBytes(32)
/** Far longer than a listener waits for a hello. */
const DIAL_TIMEOUT_MS = 60_000

type Node = TestNode & { libp2p: SwarmLibp2p }

/** Without a list, it is a node of a plain private network. */
async function start(t: ExecutionContext, self: Identity, list?: MemberList): Promise<Node> {
  const composed = Promise.withResolvers<SwarmLibp2p>()
  const node = await makeNode({ identity: self, secret: SECRET, onComposed: composed.resolve })
  const libp2p = await composed.promise
  const options = { node: libp2p, self, hasSecret: false, mayAdmit: () => true, now: () => NOW, onChange: () => {} }
  const gate = list && new MemberGate({ ...options, list })
  await gate?.start()
  await node.p2p.start()
  t.teardown(async () => {
    gate?.stop()
    await node.p2p.stop()
  })
  return { ...node, libp2p }
}

function listOf(...peers: string[]): MemberList {
  const list = listWith(anna)
  for (const peer of peers) admit(list, anna, peer, 'ben')
  return list
}

const addressOf = ({ p2p }: Node) => multiaddr(p2p.addrs()[0])

/** How often the listener's bytes followed the dialer's, until the dialer had its connection. */
async function roundTrips(t: ExecutionContext, dialer: Node, listener: Node): Promise<number> {
  const directions: boolean[] = []
  const line = await makeLine(listener, (isFromListener) => directions.push(isFromListener))
  t.teardown(line.remove)
  const opened = once(dialer.libp2p, 'connection:open').then(() => [...directions])
  await dialer.libp2p.dial(multiaddr(line.address))
  return (await opened).filter((isFromListener, at, all) => isFromListener && all[at - 1] === false).length
}

test.serial('connecting takes at most one more round trip than in a plain private network', async (t) => {
  const plain = await roundTrips(t, await start(t, createIdentity()), await start(t, createIdentity()))
  const one = createIdentity()
  const other = createIdentity()
  // Neither has heard of the other.
  const managed = await roundTrips(t, await start(t, one, listOf(one.peer)), await start(t, other, listOf(other.peer)))
  t.log(`${plain} and ${managed} round trips`)
  t.true(plain > 0 && managed <= plain + 1)
})

/** Dials as a member whose handshake is changed. Resolves with whether the listener opened a connection. */
async function isAdmitted(
  t: ExecutionContext,
  encrypterOf: (noise: ConnectionEncrypter, hello: Hello) => ConnectionEncrypter
): Promise<boolean> {
  const { node, stop } = await makeStranger()
  t.teardown(stop)
  const self = createIdentity()
  const listener = await start(t, self, listOf(self.peer, node.peerId.toString()))
  let isOpen = false
  listener.libp2p.addEventListener('connection:open', () => void (isOpen = true))
  const noise = node.services.noise.withPrologue(Buffer.from(`swarm/2/${KEYS.id}`))
  const encrypters = node.services.upgrader.getConnectionEncrypters()
  encrypters.clear()
  encrypters.set(MEMBER_NOISE, encrypterOf(noise, { ...proofOf(KEYS.id, node.peerId.toString()), records: [] }))
  const signal = AbortSignal.timeout(DIAL_TIMEOUT_MS)
  await node.services.transports.dial(addressOf(listener), signal).then(
    async () => await until(() => isOpen, 'the listener has the connection'),
    () => t.false(signal.aborted, 'the listener ended it')
  )
  return isOpen
}

test.serial('a hello that is too large, or has too many records, is cut off', async (t) => {
  const isAdmittedWith = async (records: Uint8Array[]): Promise<boolean> =>
    await isAdmitted(t, (noise, hello) =>
      memberEncrypter(noise, { helloFor: () => ({ ...hello, records }), judge: () => undefined, onRefused: () => {} })
    )
  t.true(await isAdmittedWith([new Uint8Array(MAX_HELLO_BYTES - 100)]))
  t.false(await isAdmittedWith([new Uint8Array(MAX_HELLO_BYTES)]))
  t.false(await isAdmittedWith(Array.from({ length: MAX_HELLO_RECORDS + 1 }, () => new Uint8Array(1))))
})

test.serial('a dialer that sends no hello is cut off', async (t) => {
  t.timeout(2 * DIAL_TIMEOUT_MS)
  let isSecured = false
  const silent = (noise: ConnectionEncrypter): ConnectionEncrypter => ({
    ...noise,
    protocol: MEMBER_NOISE,
    async secureOutbound(connection, options) {
      await noise.secureOutbound(connection, options)
      isSecured = true
      await once(connection, 'close', options)
      throw new Error('it is closed')
    }
  })
  t.false(await isAdmitted(t, silent))
  t.true(isSecured)
})

test.serial('two lists that each lack several pages become equal, also with a new admin', async (t) => {
  const one = createIdentity()
  const other = createIdentity()
  const ben = keyOf('ben')
  const dialers = listOf(one.peer, other.peer)
  const listeners = copyOf(dialers)
  const history = historyOf(anna, { joined: 1.5 * PAGE_RECORDS, left: PAGE_RECORDS })
  dialers.merge(history.filter((_, index) => index % 2 === 0))
  listeners.merge(history.filter((_, index) => index % 2 === 1))
  appoint(listeners, ben)
  const dialer = await start(t, one, dialers)
  await dialer.libp2p.dial(addressOf(await start(t, other, listeners)))
  const isComplete = (list: MemberList): boolean => history.every(({ id }) => list.get(id) !== undefined)
  await until(() => isComplete(dialers) && isComplete(listeners), 'both have all records')
  for (const { roll } of [dialers, listeners]) t.is(roll.members.size, PAGE_RECORDS / 2 + 4)
})
