/**
 * Tests reachability by asking peers to dial back, like libp2p's AutoNAT. Nothing else shows whether a firewall or NAT
 * admits inbound connections. A peer dials only the requester's observed IP address, so it cannot be aimed at a third
 * party.
 */
import { once } from 'node:events'
import { connect, isIP } from 'node:net'
import type { Connection, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { hostOf, isRelayed, isWebSocket } from '../addresses.ts'
import { readFrames, sendFrame, serveFrames } from '../frames.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** The request is a 2-byte port. The reply is one byte (1 if the dial succeeded), followed by the dialed IP as text. */
export const DIAL_BACK_PROTOCOL = '/swarm/dial-back/1.0.0'
const REQUEST_BYTES = 2
const MAX_REPLY_BYTES = 64
const CONNECT_MS = 4000
const RESPONSE_TIMEOUT_MS = 8000
/** Limits on serving dial-backs: how many run concurrently, and the minimum interval per IP address. */
const MAX_CONCURRENT_DIALS = 16
const MIN_INTERVAL_MS = 250
const MAX_HOSTS = 1024

/** The result of a dial-back. */
export interface DialBackResult {
  host: string
  port: number
  isOpen: boolean
}

export function createDialBack(node: SwarmLibp2p) {
  const lastDialAt = new RecentMap<string, number>(MAX_HOSTS)
  let activeDials = 0

  const mayDial = (host: string): boolean => {
    const now = performance.now()
    if (activeDials >= MAX_CONCURRENT_DIALS || now - (lastDialAt.get(host) ?? -Infinity) < MIN_INTERVAL_MS) return false
    lastDialAt.set(host, now)
    return true
  }
  const serve = async (stream: Stream, { remoteAddr }: Connection): Promise<void> =>
    await serveFrames(stream, { maxBytes: REQUEST_BYTES, withinMs: CONNECT_MS }, async (frame) => {
      // A WebSocket's remote address may be a proxy's or come from a header, so it must not be dialed.
      const host = isRelayed(remoteAddr) || isWebSocket(remoteAddr) ? undefined : hostOf(remoteAddr)?.host
      const port = frame.length === REQUEST_BYTES ? Buffer.from(frame).readUInt16BE() : 0
      if (host === undefined || port === 0 || !mayDial(host)) throw new Error('not now, or not there')
      activeDials += 1
      const isOpen = await acceptsConnections(host, port).finally(() => (activeDials -= 1))
      const reply = Buffer.concat([Buffer.of(isOpen ? 1 : 0), Buffer.from(host)])
      await sendFrame(stream, reply, AbortSignal.timeout(CONNECT_MS))
    })

  return {
    start: async () => await node.handle(DIAL_BACK_PROTOCOL, serve, { maxInboundStreams: 1 }),
    /** Asks a peer to dial one of this node's ports. Undefined if the peer reports no result. */
    ask: async (peer: PeerId, port: number, signal: AbortSignal): Promise<DialBackResult | undefined> => {
      const deadline = AbortSignal.any([signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)])
      let result: DialBackResult | undefined
      try {
        const stream = await node.dialProtocol(peerIdFromString(peer), DIAL_BACK_PROTOCOL, { signal: deadline })
        const request = Buffer.alloc(REQUEST_BYTES)
        request.writeUInt16BE(port)
        await sendFrame(stream, request, deadline)
        await stream.close({ signal: deadline })
        await readFrames(stream, { maxBytes: MAX_REPLY_BYTES, withinMs: RESPONSE_TIMEOUT_MS }, async (frame) => {
          const host = Buffer.from(frame.subarray(1)).toString()
          if (isIP(host) !== 0) result = { host, port, isOpen: frame[0] === 1 }
        })
      } catch {
        // The peer is busy or gone.
      }
      return result
    }
  }
}

async function acceptsConnections(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port })
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) })
    return true
  } catch {
    return false
  } finally {
    socket.destroy()
  }
}
