/**
 * Asks peers whether they can connect to this node, and tries it for others. Only that tells whether a firewall or a
 * router lets somebody in. A peer tries the address from which the asking node is connected to it and no other, so nobody
 * can make it connect elsewhere.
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

/**
 * A request has the port in 2 bytes. The reply begins with 1 if the port took the connection, else 0. The rest is the IP
 * address that was tried, as text.
 */
export const DIAL_BACK_PROTOCOL = '/swarm/dial-back/1.0.0'
const REQUEST_BYTES = 2
const MAX_REPLY_BYTES = 64
const CONNECT_MS = 4000
const ANSWER_MS = 8000
/** Most tries for others at the same time, and the shortest time between two for one address. */
const MAX_TRIES = 16
const EVERY_MS = 250
const MAX_HOSTS = 1024

/** An address of the asking node, and whether it took a connection. */
export interface Tried {
  host: string
  port: number
  isOpen: boolean
}

export function createDialBack(node: SwarmLibp2p) {
  const lastAt = new RecentMap<string, number>(MAX_HOSTS)
  let tries = 0

  const mayTry = (host: string): boolean => {
    const now = performance.now()
    if (tries >= MAX_TRIES || now - (lastAt.get(host) ?? -Infinity) < EVERY_MS) return false
    lastAt.set(host, now)
    return true
  }
  const serve = async (stream: Stream, { remoteAddr }: Connection): Promise<void> =>
    await serveFrames(stream, { maxBytes: REQUEST_BYTES, withinMs: CONNECT_MS }, async (frame) => {
      // A WebSocket comes from a proxy, or names its origin in a header. Neither is a host to probe.
      const host = isRelayed(remoteAddr) || isWebSocket(remoteAddr) ? undefined : hostOf(remoteAddr)?.host
      const port = frame.length === REQUEST_BYTES ? Buffer.from(frame).readUInt16BE() : 0
      if (host === undefined || port === 0 || !mayTry(host)) throw new Error('not now, or not there')
      tries += 1
      const isOpen = await takesConnections(host, port).finally(() => (tries -= 1))
      const reply = Buffer.concat([Buffer.of(isOpen ? 1 : 0), Buffer.from(host)])
      await sendFrame(stream, reply, AbortSignal.timeout(CONNECT_MS))
    })

  return {
    start: async () => await node.handle(DIAL_BACK_PROTOCOL, serve, { maxInboundStreams: 1 }),
    /** Has a peer connect to a port of this node. Undefined if the peer does not say what came of it. */
    ask: async (peer: PeerId, port: number, signal: AbortSignal): Promise<Tried | undefined> => {
      const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)])
      let answer: Tried | undefined
      try {
        const stream = await node.dialProtocol(peerIdFromString(peer), DIAL_BACK_PROTOCOL, { signal: limit })
        const request = Buffer.alloc(REQUEST_BYTES)
        request.writeUInt16BE(port)
        await sendFrame(stream, request, limit)
        await stream.close({ signal: limit })
        await readFrames(stream, { maxBytes: MAX_REPLY_BYTES, withinMs: ANSWER_MS }, async (frame) => {
          const host = Buffer.from(frame.subarray(1)).toString()
          if (isIP(host) !== 0) answer = { host, port, isOpen: frame[0] === 1 }
        })
      } catch {
        // The peer is of an older version, busy or gone.
      }
      return answer
    }
  }
}

async function takesConnections(host: string, port: number): Promise<boolean> {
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
