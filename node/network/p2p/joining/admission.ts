/**
 * Keeps connection slots free on busy nodes, such as bootstrap nodes (`protocol/network/admission.ts`). A busy node
 * refers each new peer to other nodes, and disconnects it once the peer has another connection.
 */
import { type Connection, type IdentifyResult, KEEP_ALIVE, type Stream } from '@libp2p/interface'
import {
  samplePeers,
  isBusy,
  MAX_REFERRED_PEERS,
  mayStay,
  REFERRAL_GRACE_MS
} from '../../../../protocol/network/admission.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { createRng } from '../../../../protocol/rng.ts'
import { isRelayed } from '../addresses.ts'
import { readAddress } from '../names.ts'
import { readFrames, sendFrame, serveFrames } from '../frames.ts'
import type { Joiner } from './joiner.ts'
import { candidateOf } from './address-groups.ts'
import { addressOf, type PublicPeers } from '../relay/public-peers.ts'
import { RELAYED_TAG } from '../relay/relay-server.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** A referral is one frame of newline-separated multiaddrs. The reply is one byte: 1 to leave, 0 to ask to stay. */
export const ADMISSION_PROTOCOL = '/swarm/door/1.0.0'
const MAX_BYTES = 4096
const SEND_TIMEOUT_MS = 5000
/** How often a referred peer checks whether it has another connection. */
const POLL_MS = 50
/** A connection with a job or relay stream is never closed to free a slot. */
const IN_USE_PROTOCOLS = /^\/(swarm\/(mesh|job|blob|relay|direct)|libp2p\/circuit)\//

export interface AdmissionOptions {
  maxConnections: number
  publicPeers: Pick<PublicPeers, 'list'>
  joiner: Pick<Joiner, 'onReferral' | 'isBootstrap'>
  /** Whether this node depends on that peer as its relay, or still needs a relay. */
  needsRelay: (peer: PeerId) => boolean
}

export type Admission = ReturnType<typeof createAdmission>

export function createAdmission(node: SwarmLibp2p, options: AdmissionOptions) {
  const { maxConnections, publicPeers, joiner, needsRelay } = options
  const rng = createRng(Math.floor(Math.random() * 2 ** 32))
  const stopped = new AbortController()
  const isInUse = ({ streams }: Connection): boolean => streams.some(({ protocol }) => IN_USE_PROTOCOLS.test(protocol))

  const referralsFor = (newcomer: PeerId): string[] => {
    const otherPeers = publicPeers.list().filter(({ peer }) => peer !== newcomer)
    const candidates = otherPeers.map(addressOf).map((address) => ({ address, network: candidateOf(address).network }))
    return samplePeers(candidates, rng).map(({ address }) => address.toString())
  }
  const refer = async (connection: Connection): Promise<void> => {
    const { remotePeer } = connection
    const referrals = referralsFor(remotePeer.toString())
    if (referrals.length === 0) return
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(REFERRAL_GRACE_MS)])
    let wantsToStay = false
    try {
      const stream = await connection.newStream(ADMISSION_PROTOCOL, { signal })
      signal.addEventListener('abort', () => stream.abort(new Error('the newcomer has not answered')), { once: true })
      await sendFrame(stream, Buffer.from(referrals.join('\n')), signal)
      await stream.close({ signal })
      await readFrames(stream, { maxBytes: 1, withinMs: SEND_TIMEOUT_MS }, async ([reply]) => {
        wantsToStay = reply === 0
      })
    } catch {
      // The peer disconnected or did not reply.
    }
    if (stopped.signal.aborted || connection.status !== 'open' || isInUse(connection)) return
    const tags = (await node.peerStore.get(remotePeer).catch(node.services.storeErrors.log))?.tags
    if (tags === undefined) return
    // kad-dht stays connected to the peers that are closest to this node, and would dial them again.
    if ([...tags.keys()].some((tag) => tag.startsWith(KEEP_ALIVE))) return
    const connectionCount = node.getConnections().length
    if (wantsToStay && mayStay(connectionCount, maxConnections, tags.has(RELAYED_TAG))) return
    await connection.close({ signal: AbortSignal.timeout(SEND_TIMEOUT_MS) })
  }

  /** Whether this node can safely drop this connection. */
  const mayLeave = (connection: Connection): boolean => {
    const peer = connection.remotePeer.toString()
    const hasOther = node
      .getConnections()
      .some((other) => other.remotePeer.toString() !== peer && !isRelayed(other.remoteAddr))
    return hasOther && !needsRelay(peer) && !isInUse(connection)
  }
  /** Only one referral is accepted per connection, so that a peer cannot make this node dial endlessly. */
  const referred = new WeakSet<Connection>()
  const serve = async (stream: Stream, connection: Connection): Promise<void> => {
    const peer = connection.remotePeer.toString()
    const untilMs = performance.now() + REFERRAL_GRACE_MS - SEND_TIMEOUT_MS
    let isLeaving = false
    await serveFrames(stream, { maxBytes: MAX_BYTES, withinMs: SEND_TIMEOUT_MS }, async (frame) => {
      if (referred.has(connection)) throw new Error('others were named already')
      referred.add(connection)
      const lines = Buffer.from(frame).toString().split('\n').slice(0, MAX_REFERRED_PEERS)
      joiner.onReferral(peer, lines.flatMap(readAddress))
      while (!joiner.isBootstrap(peer) && !isLeaving && performance.now() < untilMs && !stopped.signal.aborted) {
        isLeaving = mayLeave(connection)
        if (!isLeaving) await new Promise((resolve) => setTimeout(resolve, POLL_MS).unref())
      }
      await sendFrame(stream, Uint8Array.of(isLeaving ? 1 : 0), AbortSignal.timeout(SEND_TIMEOUT_MS))
    })
  }
  const onIdentify = ({ detail: { connection, protocols } }: CustomEvent<IdentifyResult>): void => {
    // This applies to outbound connections too, because DHT queries leave theirs open.
    if (isRelayed(connection.remoteAddr) || !protocols.includes(ADMISSION_PROTOCOL)) return
    if (isBusy(node.getConnections().length, maxConnections)) void refer(connection).catch(() => undefined)
  }

  return {
    /** Call this before the first connection, so that identify advertises the protocol. */
    start: async (): Promise<void> => {
      await node.handle(ADMISSION_PROTOCOL, serve, { maxInboundStreams: 1 })
      node.addEventListener('peer:identify', onIdentify)
    },
    stop: () => stopped.abort(new Error('this node is stopping'))
  }
}
