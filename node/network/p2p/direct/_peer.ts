/**
 * A node in a process of its own, for tests. It prints one line of JSON when it is ready or done. Arguments:
 * - `relay ADDRESS`: a relay, which is a STUN server too. Prints its address.
 * - `wait RELAY`: a node behind the relay. Prints its peer id.
 * - `send RELAY PEER MEGABYTES`: sends bytes to the peer, which returns them, once there is a direct connection or none
 * can be had. Prints a `Sent`.
 */
import { createHash, randomBytes } from 'node:crypto'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { StunServer } from '../../paths/stun-server.ts'
import { until } from '../_net.ts'
import { hostOf } from '../addresses.ts'
import { chunks, sendAll } from '../frames.ts'
import { connectThrough, ECHO_PROTOCOL, startBehind, startRelay } from './_relayed.ts'

/** What `send` prints. */
export interface Sent {
  /** Time from the first attempt until a direct connection was there. Undefined if none was there after 10 s. */
  punchedMs?: number
  /** Time for all bytes there and back. */
  sentMs: number
  isIntact: boolean
}

/** The relay is the only STUN server. */
function stunServersAt(relay: string): Endpoint[] {
  const at = hostOf(multiaddr(relay.replace(/\/p2p\/.*/, '')))
  return at === undefined ? [] : [{ address: at.host, port: at.port }]
}

async function send(relay: string, peer: string, megabytes: number): Promise<Sent> {
  const { node, direct } = await startBehind(relay, stunServersAt(relay))
  const to = peerIdFromString(peer)
  await connectThrough(relay, node, to)
  const startedAt = performance.now()
  void direct.want(peer)
  const punched = until(() => node.getConnections(to).some((connection) => connection.direct), 'punched', 10_000)
  const punchedMs = await punched.then(
    () => performance.now() - startedAt,
    () => undefined
  )
  const stream = await node.dialProtocol(to, ECHO_PROTOCOL)
  const piece = randomBytes(1e6)
  const there = createHash('sha256')
  const back = createHash('sha256')
  const sentAt = performance.now()
  const sending = (async () => {
    for (let count = 0; count < megabytes; count += 1) {
      there.update(piece)
      await sendAll(stream, piece)
    }
    await stream.close()
  })()
  for await (const chunk of chunks(stream)) back.update(chunk.subarray())
  await sending
  const sentMs = performance.now() - sentAt
  const isIntact = there.digest('hex') === back.digest('hex')
  return punchedMs === undefined ? { sentMs, isIntact } : { punchedMs, sentMs, isIntact }
}

const [role, at = '', peer = '', megabytes = ''] = process.argv.slice(2)
if (role === 'relay') {
  const { peerId } = await startRelay(at)
  await StunServer.start(stunServersAt(at)[0]?.port ?? 0)
  console.log(JSON.stringify(`${at}/p2p/${peerId.toString()}`))
} else if (role === 'wait') {
  const { node } = await startBehind(at, stunServersAt(at))
  console.log(JSON.stringify(node.peerId.toString()))
} else {
  console.log(JSON.stringify(await send(at, peer, Number(megabytes))))
  process.exit()
}
