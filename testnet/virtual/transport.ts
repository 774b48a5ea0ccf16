/**
 * A libp2p transport over the simulated `Wire`. Its addresses look like TCP addresses, so that all the usual address
 * rules apply.
 */
import {
  type Connection,
  type CreateListenerOptions,
  type DialTransportOptions,
  type Listener,
  type ListenerEvents,
  type Logger,
  type MultiaddrConnection,
  type Transport,
  transportSymbol,
  TypedEventEmitter
} from '@libp2p/interface'
import { AbstractMultiaddrConnection } from '@libp2p/utils'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { TransportFactory } from '../../node/network/p2p/swarm-libp2p.ts'
import type { Wire, WireEnd } from './wire.ts'

/** The port that every node listens on. */
const PORT = 4001

/** The address of a node; 10.0.0.1 for the first. */
export function addressOf(node: number, port = PORT): Multiaddr {
  const hostNumber = node + 1
  return multiaddr(`/ip4/10.${(hostNumber >> 16) & 255}.${(hostNumber >> 8) & 255}.${hostNumber & 255}/tcp/${port}`)
}

/** The node that has an address; undefined if the address is not from `addressOf`. */
export function nodeAt(address: Multiaddr): number | undefined {
  const match = /^\/ip4\/10\.(\d+)\.(\d+)\.(\d+)\/tcp\/\d+/.exec(address.toString())
  if (match === null) return undefined
  const [, a, b, c] = match
  return ((Number(a) << 16) | (Number(b) << 8) | Number(c)) - 1
}

/** The transport of one node. */
export function wireTransport(wire: Wire, node: number): TransportFactory {
  return ({ logger }) => new WireTransport(wire, node, logger.forComponent('libp2p:wire'))
}

class WireTransport implements Transport {
  readonly [transportSymbol] = true as const
  readonly [Symbol.toStringTag] = 'wire'
  #wire: Wire
  #node: number
  #log: Logger

  constructor(wire: Wire, node: number, log: Logger) {
    this.#wire = wire
    this.#node = node
    this.#log = log
  }

  async dial(address: Multiaddr, options: DialTransportOptions): Promise<Connection> {
    const to = nodeAt(address)
    if (to === undefined) throw new Error(`${address.toString()} is no address of the virtual network`)
    const open = (): WireConnection => new WireConnection(this.#wire, this.#node, 'outbound', address, this.#log)
    const connection = await this.#wire.dial(this.#node, to, options.signal, open)
    try {
      return await options.upgrader.upgradeOutbound(connection, options)
    } catch (error) {
      connection.abort(error as Error)
      throw error
    }
  }

  createListener({ upgrader }: CreateListenerOptions): Listener {
    const accept = (from: number, signal: AbortSignal): WireConnection => {
      const connection = new WireConnection(this.#wire, this.#node, 'inbound', addressOf(from, 40_000), this.#log)
      upgrader.upgradeInbound(connection, { signal }).catch((error: Error) => connection.abort(error))
      return connection
    }
    return new WireListener(this.#wire, this.#node, accept)
  }

  listenFilter(addresses: Multiaddr[]): Multiaddr[] {
    return addresses.filter((address) => nodeAt(address) !== undefined)
  }

  dialFilter(addresses: Multiaddr[]): Multiaddr[] {
    return this.listenFilter(addresses)
  }
}

class WireListener extends TypedEventEmitter<ListenerEvents> implements Listener {
  #wire: Wire
  #node: number
  #accept: (from: number, signal: AbortSignal) => WireConnection
  #closed = new AbortController()

  constructor(wire: Wire, node: number, accept: (from: number, signal: AbortSignal) => WireConnection) {
    super()
    this.#wire = wire
    this.#node = node
    this.#accept = accept
  }

  async listen(): Promise<void> {
    this.#wire.listen(this.#node, (from) => this.#accept(from, this.#closed.signal))
    this.safeDispatchEvent('listening')
  }

  getAddrs(): Multiaddr[] {
    return [addressOf(this.#node)]
  }

  async close(): Promise<void> {
    this.#wire.unlisten(this.#node)
    this.#closed.abort(new Error('this listener is closed'))
    this.safeDispatchEvent('close')
  }

  updateAnnounceAddrs(): void {}
}

type Direction = MultiaddrConnection['direction']

/** One end of a connection. */
class WireConnection extends AbstractMultiaddrConnection implements WireEnd {
  readonly node: number
  #wire: Wire

  constructor(wire: Wire, node: number, direction: Direction, remoteAddr: Multiaddr, log: Logger) {
    super({ direction, remoteAddr, log, inactivityTimeout: 2 ** 31 - 1 })
    this.#wire = wire
    this.node = node
  }

  onWireBytes(bytes: Uint8Array): void {
    this.onData(bytes)
  }

  onWireClosed(reset: boolean): void {
    if (reset) this.onRemoteReset()
    else this.onTransportClosed()
  }

  onWireDrain(): void {
    this.safeDispatchEvent('drain')
  }

  // The data is copied, because the writer may reuse its buffer.
  sendData(data: Parameters<AbstractMultiaddrConnection['sendData']>[0]): { sentBytes: number; canSendMore: boolean } {
    return { sentBytes: data.byteLength, canSendMore: this.#wire.write(this, data.slice()) }
  }

  async sendClose(): Promise<void> {
    this.#wire.close(this, false)
  }

  sendReset(): void {
    this.#wire.close(this, true)
  }

  // Data that is not read waits in the reader's buffer, up to libp2p's own limit.
  sendPause(): void {}
  sendResume(): void {}
}
