/**
 * libp2p's TCP transport with write coalescing. libp2p writes a message's length, header, payload and checksum
 * separately. Each write became a packet that woke the receiver, which cost more than the encryption.
 */
import type { Socket } from 'node:net'
import type { Listener, MultiaddrConnection, Upgrader } from '@libp2p/interface'
import { tcp, type TCPOptions } from '@libp2p/tcp'
import type { TransportFactory } from '../swarm-libp2p.ts'
import { takeSocket } from '../../../machine/privileged/monitor/inherited.ts'
import { hostOf } from '../addresses.ts'

export function packedTcp(options: TCPOptions): TransportFactory {
  const create = tcp(options)
  return (components) => {
    const transport = create(components)
    const { dial, createListener } = transport
    transport.dial = async (address, { upgrader, ...more }) =>
      await dial.call(transport, address, { ...more, upgrader: packing(upgrader) })
    transport.createListener = ({ upgrader, ...more }) =>
      inheriting(createListener.call(transport, { ...more, upgrader: packing(upgrader) }))
    return transport
  }
}

/** libp2p passes a listener's options on to `server.listen`, but takes them before the address is known. */
function inheriting(listener: Listener): Listener {
  const { listen, context } = listener as Listener & { context: object }
  listener.listen = async (address) => {
    const { host = '', port = 0 } = hostOf(address) ?? {}
    Object.assign(context, takeSocket('tcp', host, port))
    await listen.call(listener, address)
  }
  return listener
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

/** Larger messages are written immediately: coalescing them would only fill the socket's buffer and slow them down. */
const SMALL_BYTES = 16 * 1024

/** Corks the socket, so that all small writes of one tick are sent together. */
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
