/** A minimal UDP socket interface, and its implementation for `node:dgram`. */
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv4 } from 'node:net'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { takeSocket } from '../../machine/privileged/monitor/inherited.ts'

export interface DatagramPort {
  send: (bytes: Uint8Array, to: Endpoint) => void
  /** Calls `handler` with each datagram. Returns a function that unsubscribes. */
  listen: (handler: (bytes: Uint8Array, from: Endpoint) => void) => () => void
}

/**
 * Wraps a `node:dgram` socket, and converts IPv4-mapped addresses if it is dual-stack. `send` never throws: errors
 * count as packet loss.
 */
export function datagramPort(socket: Socket): DatagramPort {
  const isDualStack = socket.address().family === 'IPv6'
  return {
    send: (bytes, { address, port }) => {
      try {
        socket.send(bytes, port, isDualStack && isIPv4(address) ? `::ffff:${address}` : address, () => {})
      } catch {
        // The socket is closed, or this is a reply to a datagram with source port 0.
      }
    },
    listen: (handler) => {
      const onMessage = (bytes: Buffer, from: { address: string; port: number }): void =>
        handler(bytes, { address: from.address.replace(/^::ffff:(?=\d+\.)/, ''), port: from.port })
      socket.on('message', onMessage)
      return () => void socket.off('message', onMessage)
    }
  }
}

/** Binds a port for IPv4 and IPv6, or for IPv4 alone on hosts without IPv6. Undefined if it is in use. */
export async function bindUdp(port: number, isLoopbackOnly = false): Promise<Socket | undefined> {
  for (const host of isLoopbackOnly ? ['127.0.0.1'] : ['::', '0.0.0.0']) {
    const socket = createSocket(host === '::' ? 'udp6' : 'udp4')
    try {
      // Subscribe first: a socket that root has bound for a confined node emits the event synchronously, during `bind`.
      const listening = once(socket, 'listening')
      socket.bind(takeSocket('udp', host, port) ?? { port, address: host })
      await listening
      return socket
    } catch (error) {
      socket.close()
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined
    }
  }
  return undefined
}
