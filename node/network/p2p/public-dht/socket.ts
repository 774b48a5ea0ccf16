/** Wrappers around a UDP socket's `send`. They add behavior that the DHT library has no options for. */
import type { Socket } from 'node:dgram'
import { isIPv4 } from 'node:net'

/** The only overload of `send` that the library uses. */
type Send = (bytes: Uint8Array, offset: number, length: number, port: number, host: string, done: Sent) => void
type Sent = (error?: NodeJS.ErrnoException | null) => void

/** The end of a bencoded query: its two-byte transaction ID and the message type `q`. */
const QUERY_END = /^1:t2:[^]{2}1:y1:qe$/
const QUERY_END_BYTES = 14
/** Matches `get_peers` and `get` queries. */
const SEARCH_QUERY = /1:q(?:9:get_peers|3:get)1:t2:[^]{2}1:y1:qe$/
const READ_ONLY = Buffer.from('2:roi1e')

/**
 * Silently drops datagrams to addresses that `mayReach` forbids. Host names are dropped too, because even the DNS
 * lookup would leave this machine.
 */
export function withAddressFilter(socket: Socket, mayReach: (ip: string) => boolean): Socket {
  const send = socket.send.bind(socket) as Send
  const guard: Send = (bytes, offset, length, port, host, done) =>
    isIPv4(host) && mayReach(host) ? send(bytes, offset, length, port, host, done) : done()
  return Object.assign(socket, { send: guard })
}

/**
 * Marks each query as read-only (BEP 43). This client lives for seconds, and would otherwise linger in routing tables
 * as a dead node that costs later searches 2 s. Nodes that store a value for this client still add it to their tables
 * (libtorrent 2.0.11). Bencoded keys are sorted, so `ro` is inserted before `t` and `y`.
 */
export function asReadOnly(socket: Socket): Socket {
  const send = socket.send.bind(socket) as Send
  const sendReadOnly: Send = (bytes, offset, length, port, host, done) => {
    const message = Buffer.from(bytes.subarray(offset, offset + length))
    const end = message.length - QUERY_END_BYTES
    const isQuery = end > 0 && QUERY_END.test(message.toString('latin1', end))
    const flagged = isQuery ? Buffer.concat([message.subarray(0, end), READ_ONLY, message.subarray(end)]) : message
    send(flagged, 0, flagged.length, port, host, done)
  }
  return Object.assign(socket, { send: sendReadOnly })
}

/**
 * Drops search queries after the deadline. The library then finishes normally: it returns the value found so far, or
 * stores at the closest known nodes. Destroying the client would do neither.
 */
export function withSearchDeadline(socket: Socket, isOver: () => boolean): Socket {
  const send = socket.send.bind(socket) as Send
  const limited: Send = (bytes, offset, length, port, host, done) =>
    isOver() && SEARCH_QUERY.test(Buffer.from(bytes).toString('latin1', offset, offset + length))
      ? done()
      : send(bytes, offset, length, port, host, done)
  return Object.assign(socket, { send: limited })
}

/** Reports that this machine has no route for a datagram. The library ignores errors of `send`. */
export function withRouteCheck(socket: Socket, onNoRoute: () => void): Socket {
  const send = socket.send.bind(socket) as Send
  const checked: Send = (bytes, offset, length, port, host, done) =>
    send(bytes, offset, length, port, host, (error) => {
      if (error?.code === 'ENETUNREACH') onNoRoute()
      done(error)
    })
  return Object.assign(socket, { send: checked })
}
