/**
 * A TCP transport that delays a node's writes by the simulated latency to each peer. It lets real processes on one
 * machine be compared with the models. It works in user space, because not every kernel can delay packets.
 */
import type { Connection, DialTransportOptions, Transport } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import type { AbstractMultiaddrConnection } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { TransportFactory } from '../../node/network/p2p/swarm-libp2p.ts'

type RawConnection = Pick<AbstractMultiaddrConnection, 'sendData' | 'sendClose' | 'remoteAddr'>

/**
 * @param delayMs the one-way delay of the next message to the peer at an address. For inbound connections, only the
 * address's IP identifies the peer
 */
export function delayedTcp(delayMs: (to: Multiaddr) => number): TransportFactory {
  return (components) => {
    const transport = tcp()(components as Parameters<ReturnType<typeof tcp>>[0])
    const { dial, createListener } = transport
    transport.dial = async (address: Multiaddr, options: DialTransportOptions): Promise<Connection> => {
      // TCP's handshake takes a round trip.
      await new Promise((resolve) => setTimeout(resolve, 2 * delayMs(address)))
      return await dial.call(transport, address, {
        ...options,
        upgrader: delayingUpgrader(options.upgrader, 'upgradeOutbound', delayMs)
      })
    }
    transport.createListener = (options) =>
      createListener.call(transport, {
        ...options,
        upgrader: delayingUpgrader(options.upgrader, 'upgradeInbound', delayMs)
      })
    return transport as Transport
  }
}

/** Wraps an upgrader so that `method` installs write delays on the connection before upgrading it. */
function delayingUpgrader<T extends object>(upgrader: T, method: keyof T, delayMs: (to: Multiaddr) => number): T {
  return new Proxy(upgrader, {
    get(target, name) {
      const value = Reflect.get(target, name) as unknown
      if (typeof value !== 'function') return value
      if (name !== method) return value.bind(target) as unknown
      return (connection: RawConnection, ...rest: unknown[]): unknown => {
        delayWrites(connection, () => delayMs(connection.remoteAddr))
        return value.call(target, connection, ...rest) as unknown
      }
    }
  })
}

/** Delays all writes to a connection, preserving their order. */
function delayWrites(connection: RawConnection, delayMs: () => number): void {
  const sendData = connection.sendData.bind(connection)
  const sendClose = connection.sendClose.bind(connection)
  let lastSendAt = 0
  let sampledAt = 0
  let sampledDelayMs = 0
  // Timers with nearly equal deadlines may fire in any order, so each one sends the head of the queue.
  const queue: Array<() => void> = []
  const enqueueDelayed = (run: () => void): void => {
    const now = performance.now()
    // Simultaneous writes go in one packet, so they share one delay.
    if (now - sampledAt > 1) [sampledAt, sampledDelayMs] = [now, delayMs()]
    lastSendAt = Math.max(lastSendAt, now + sampledDelayMs)
    queue.push(run)
    setTimeout(() => queue.shift()?.(), lastSendAt - now)
  }
  connection.sendData = (data) => {
    const unsent = data.sublist()
    // The socket still accepts data when it signals backpressure.
    enqueueDelayed(() => {
      while (unsent.byteLength > 0) unsent.consume(Math.max(1, sendData(unsent).sentBytes))
    })
    return { sentBytes: data.byteLength, canSendMore: true }
  }
  connection.sendClose = async (options) => {
    await new Promise<void>((resolve) => enqueueDelayed(resolve))
    await sendClose(options)
  }
}
