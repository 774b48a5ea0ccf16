/**
 * libp2p's transport over TCP, with fewer packets. By itself it writes each piece of a message alone: two bytes of length, the
 * header, the content and a checksum. Each became a packet that woke the other side, and took more time than the encryption.
 */
import type { Socket } from 'node:net'
import type { MultiaddrConnection, Upgrader } from '@libp2p/interface'
import { tcp, type TCPOptions } from '@libp2p/tcp'
import type { TransportFactory } from '../swarm-libp2p.ts'

export function packedTcp(options: TCPOptions): TransportFactory {
  const create = tcp(options)
  return (components) => {
    const transport = create(components)
    const { dial, createListener } = transport
    transport.dial = async (address, { upgrader, ...more }) =>
      await dial.call(transport, address, { ...more, upgrader: packing(upgrader) })
    transport.createListener = ({ upgrader, ...more }) =>
      createListener.call(transport, { ...more, upgrader: packing(upgrader) })
    return transport
  }
}

function packing(upgrader: Upgrader): Upgrader {
  return {
    upgradeInbound: async (connection, options) => await upgrader.upgradeInbound(packed(connection), options),
    upgradeOutbound: async (connection, options) => await upgrader.upgradeOutbound(packed(connection), options),
    createInboundAbortSignal: (signal) => upgrader.createInboundAbortSignal(signal),
    getConnectionEncrypters: () => upgrader.getConnectionEncrypters(),
    getStreamMuxers: () => upgrader.getStreamMuxers()
  }
}

/** Larger messages are written at once. Together they would go more slowly, since a socket takes only so much at one time. */
const SMALL_BYTES = 16 * 1024

/** All small messages that are sent before others get their turn go out together. */
export function packed(connection: MultiaddrConnection): MultiaddrConnection {
  const { socket } = connection as MultiaddrConnection & { socket: Socket }
  const send = connection.send.bind(connection)
  let isHeld = false
  const release = (): void => {
    isHeld = false
    socket.uncork()
  }
  connection.send = (data) => {
    if (data.byteLength > SMALL_BYTES) {
      if (isHeld) release()
    } else if (!isHeld) {
      isHeld = true
      socket.cork()
      process.nextTick(release)
    }
    return send(data)
  }
  return connection
}
