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

export function coalescingTcp(options: TCPOptions): TransportFactory {
  const create = tcp(options)
  return (components) => {
    const transport = create(components)
    const { dial, createListener } = transport
    transport.dial = async (address, { upgrader, ...rest }) =>
      await dial.call(transport, address, { ...rest, upgrader: coalescingUpgrader(upgrader) })
    transport.createListener = ({ upgrader, ...rest }) =>
      withInheritedSocket(createListener.call(transport, { ...rest, upgrader: coalescingUpgrader(upgrader) }))
    return transport
  }
}

/**
 * Makes a listener use the socket that root has bound for a confined node, if any. libp2p passes a listener's options
 * on to `server.listen`, but they are set before the address is known, so they are patched here.
 */
function withInheritedSocket(listener: Listener): Listener {
  const { listen, context } = listener as Listener & { context: object }
  listener.listen = async (address) => {
    const { host = '', port = 0 } = hostOf(address) ?? {}
    Object.assign(context, takeSocket('tcp', host, port))
    await listen.call(listener, address)
  }
  return listener
}

function coalescingUpgrader(upgrader: Upgrader): Upgrader {
  return {
    upgradeInbound: async (connection, options) => await upgrader.upgradeInbound(coalesceWrites(connection), options),
    upgradeOutbound: async (connection, options) => await upgrader.upgradeOutbound(coalesceWrites(connection), options),
    createInboundAbortSignal: (signal) => upgrader.createInboundAbortSignal(signal),
    getConnectionEncrypters: () => upgrader.getConnectionEncrypters(),
    getStreamMuxers: () => upgrader.getStreamMuxers()
  }
}

/** Larger messages are written immediately: coalescing them would only fill the socket's buffer and slow them down. */
const SMALL_BYTES = 16 * 1024

/** Corks the socket, so that all small writes of one tick are sent together. */
export function coalesceWrites(connection: MultiaddrConnection): MultiaddrConnection {
  const { socket } = connection as MultiaddrConnection & { socket: Socket }
  const send = connection.send.bind(connection)
  let isCorked = false
  const uncork = (): void => {
    isCorked = false
    socket.uncork()
  }
  connection.send = (data) => {
    if (data.byteLength > SMALL_BYTES) {
      if (isCorked) uncork()
    } else if (!isCorked) {
      isCorked = true
      socket.cork()
      process.nextTick(uncork)
    }
    return send(data)
  }
  return connection
}
