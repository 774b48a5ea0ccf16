/** What the UDP socket of a search does beyond the DHT's library. These functions change how a socket sends. */
import type { Socket } from 'node:dgram'
import { isIPv4 } from 'node:net'

/** How the library sends: always with these arguments. */
type Send = (bytes: Uint8Array, at: number, length: number, port: number, host: string, done: () => void) => void

/** How a query ends: its number of two bytes, and that it is a query. */
const QUERY_END = /^1:t2:[^]{2}1:y1:qe$/
const QUERY_END_BYTES = 14
/** The name of a query that searches. It stands right before the end. */
const SEARCH = /1:q(?:9:get_peers|3:get)1:t2:[^]{2}1:y1:qe$/
const READ_ONLY = Buffer.from('2:roi1e')

/**
 * Sends only to addresses that `mayReach` allows, whatever the nodes of the DHT and its library say. It never sends to names, since
 * a lookup would already leave this machine. What is refused counts as lost, as any datagram may be.
 */
export function guarded(socket: Socket, mayReach: (ip: string) => boolean): Socket {
  const send = socket.send.bind(socket) as Send
  const guard: Send = (bytes, at, length, port, host, done) =>
    isIPv4(host) && mayReach(host) ? send(bytes, at, length, port, host, done) : done()
  return Object.assign(socket, { send: guard })
}

/**
 * Says in each query that this node serves nobody (BEP 43). It lives for seconds, and others would keep it in their tables as a
 * dead node, which costs each later search 2 s. Only those that store something for it keep it anyway (libtorrent 2.0.11). The
 * keys of a message are sorted, and this one comes before the last two.
 */
export function asReadOnly(socket: Socket): Socket {
  const send = socket.send.bind(socket) as Send
  const sendReadOnly: Send = (bytes, at, length, port, host, done) => {
    const message = Buffer.from(bytes.subarray(at, at + length))
    const end = message.length - QUERY_END_BYTES
    const isQuery = end > 0 && QUERY_END.test(message.toString('latin1', end))
    const flagged = isQuery ? Buffer.concat([message.subarray(0, end), READ_ONLY, message.subarray(end)]) : message
    send(flagged, 0, flagged.length, port, host, done)
  }
  return Object.assign(socket, { send: sendReadOnly })
}

/**
 * Drops the queries of a search once its time is over. The library then ends the search by itself, and still delivers the value
 * that it has found, or stores at the closest nodes that it knows. Closing the client would lose both.
 */
export function searchingUntil(socket: Socket, isOver: () => boolean): Socket {
  const send = socket.send.bind(socket) as Send
  const limited: Send = (bytes, at, length, port, host, done) =>
    isOver() && SEARCH.test(Buffer.from(bytes).toString('latin1', at, at + length))
      ? done()
      : send(bytes, at, length, port, host, done)
  return Object.assign(socket, { send: limited })
}
