/**
 * A TCP transport that delays what a node writes by the distance to its peer, for real processes on one machine that
 * are compared with the models. It works in user space, because not every kernel can delay packets.
 */
import type { Connection, DialTransportOptions, Transport } from '@libp2p/interface'
import { tcp } from '@libp2p/tcp'
import type { AbstractMultiaddrConnection } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { TransportFactory } from '../../node/network/p2p/swarm-libp2p.ts'

type Line = Pick<AbstractMultiaddrConnection, 'sendData' | 'sendClose' | 'remoteAddr'>

/**
 * @param delayMs one-way delay of the next message to the peer at an address. If the peer dialled, only the address's
 * IP is the peer's own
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

/** The upgrader with one method that delays the writes of its connection first. */
function delayingUpgrader<T extends object>(upgrader: T, method: keyof T, delayMs: (to: Multiaddr) => number): T {
  return new Proxy(upgrader, {
    get(target, name) {
      const value = Reflect.get(target, name) as unknown
      if (typeof value !== 'function') return value
      if (name !== method) return value.bind(target) as unknown
      return (line: Line, ...rest: unknown[]): unknown => {
        delayWrites(line, () => delayMs(line.remoteAddr))
        return value.call(target, line, ...rest) as unknown
      }
    }
  })
}

/** Delays everything that is written to a connection, and keeps its order. */
function delayWrites(line: Line, delayMs: () => number): void {
  const sendData = line.sendData.bind(line)
  const sendClose = line.sendClose.bind(line)
  let lastAt = 0
  let drawnAt = 0
  let drawnMs = 0
  // Timers that are due at nearly the same time may fire in any order, so each one sends the first of the queue.
  const queue: Array<() => void> = []
  const wait = (run: () => void): void => {
    const now = performance.now()
    // Writes of the same moment leave in one packet and have the same delay.
    if (now - drawnAt > 1) [drawnAt, drawnMs] = [now, delayMs()]
    lastAt = Math.max(lastAt, now + drawnMs)
    queue.push(run)
    setTimeout(() => queue.shift()?.(), lastAt - now)
  }
  line.sendData = (data) => {
    const rest = data.sublist()
    // The socket accepts data even if it says that it is full.
    wait(() => {
      while (rest.byteLength > 0) rest.consume(Math.max(1, sendData(rest).sentBytes))
    })
    return { sentBytes: data.byteLength, canSendMore: true }
  }
  line.sendClose = async (options) => {
    await new Promise<void>((resolve) => wait(resolve))
    await sendClose(options)
  }
}
