/**
 * The tunnel relay's UDP ports. They learn members' addresses from bind messages, and forward other datagrams in user
 * space. That is the fallback for kernel forwarding, which needs root and IPv4.
 *
 * Members share a port and are distinguished by source address, so one member needs a different port for each peer.
 */
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto'
import type { Socket } from 'node:dgram'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { bindUdp, type DatagramPort, datagramPort } from '../paths/datagram-port.ts'
import { endpointKey } from '../paths/prober.ts'
import { COOKIE_BYTES, decodeBind, encodeBind, isBind } from './wire.ts'

/** Hands out UDP ports that others can reach. */
export interface PortSource {
  take: () => Promise<number>
  release: (port: number) => void
}

/** One member's end of a pair. */
export interface RelayEnd {
  readonly cookie: Buffer
  readonly port: RelayPort
  /** The member's verified source address. Undefined until it has bound. */
  address: Endpoint | undefined
  /** The end to forward to. Undefined until the other member has joined. */
  other: RelayEnd | undefined
  /** The rate limiter: false means that the datagram is dropped. */
  mayPass: (bytes: number) => boolean
  /** Called when `address` has changed. */
  onAddress: () => void
}

export class RelayPort {
  readonly number: number
  readonly #socket: Socket
  readonly #datagrams: DatagramPort
  readonly #ends = new Map<string, RelayEnd>()
  readonly #byAddress = new Map<string, RelayEnd>()
  /** Challenges are HMACs under this key, so that they need no state. */
  readonly #secret = randomBytes(32)

  private constructor(socket: Socket) {
    this.#socket = socket
    this.#datagrams = datagramPort(socket)
    this.number = socket.address().port
    this.#datagrams.listen((bytes, from) => (isBind(bytes) ? this.#onBind(bytes, from) : this.#forward(bytes, from)))
    socket.on('error', () => {})
    socket.unref()
  }

  /** Opens a port for IPv4 and IPv6, or for IPv4 alone on hosts without IPv6. */
  static async open(ports: PortSource): Promise<RelayPort> {
    const port = await ports.take()
    const socket = await bindUdp(port)
    if (socket !== undefined) return new RelayPort(socket)
    ports.release(port)
    throw new Error(`port ${port} cannot be opened`)
  }

  get isUnused(): boolean {
    return this.#ends.size === 0
  }

  add(end: RelayEnd): void {
    this.#ends.set(end.cookie.toString('hex'), end)
  }

  remove(end: RelayEnd): void {
    this.#ends.delete(end.cookie.toString('hex'))
    this.#forget(end)
  }

  close(): void {
    this.#socket.close()
  }

  #onBind(bytes: Uint8Array, from: Endpoint): void {
    const bind = decodeBind(bytes)
    const end = bind?.type === 'bind' ? this.#ends.get(bind.cookie.toString('hex')) : undefined
    if (bind === undefined || end === undefined) return
    const challenge = createHmac('sha256', this.#secret)
      .update(bind.cookie)
      .update(endpointKey(from))
      .digest()
      .subarray(0, COOKIE_BYTES)
    const isVerified = timingSafeEqual(challenge, bind.challenge)
    if (isVerified) this.#setAddress(end, from)
    this.#datagrams.send(encodeBind({ type: isVerified ? 'bound' : 'challenge', cookie: bind.cookie, challenge }), from)
  }

  #setAddress(end: RelayEnd, address: Endpoint): void {
    const key = endpointKey(address)
    const previousOwner = this.#byAddress.get(key)
    if (previousOwner === end) return
    // A NAT has reassigned another member's external port to this one.
    if (previousOwner !== undefined) {
      this.#forget(previousOwner)
      previousOwner.onAddress()
    }
    this.#forget(end)
    this.#byAddress.set(key, end)
    end.address = address
    end.onAddress()
  }

  #forget(end: RelayEnd): void {
    if (end.address !== undefined) this.#byAddress.delete(endpointKey(end.address))
    end.address = undefined
  }

  #forward(bytes: Uint8Array, from: Endpoint): void {
    const end = this.#byAddress.get(endpointKey(from))
    const { address, port } = end?.other ?? {}
    if (end !== undefined && address !== undefined && end.mayPass(bytes.length)) port?.send(bytes, address)
  }

  send(bytes: Uint8Array, to: Endpoint): void {
    this.#datagrams.send(bytes, to)
  }
}
