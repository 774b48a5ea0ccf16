/** The UDP socket that all direct connections of a node share. */
import { randomBytes } from 'node:crypto'
import type { UdxAddress, UdxSocket, UdxStream } from 'udx-native'
import type { DatagramPort } from '../../paths/datagram-port.ts'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { within } from '../../../core/waiting.ts'

/** An unused socket stays open for this long: the next transfer to the same peer often follows soon. */
const IDLE_MS = 180_000
/** Timeout for closing the socket and its streams. */
const CLOSE_MS = 1000

export interface OpenSocket extends DatagramPort {
  readonly port: number
  readonly hasIpv6: boolean
  /** @param ttl the IP hop limit */
  send: (bytes: Uint8Array, to: Endpoint, ttl?: number) => void
  /** Creates a stream with a random ID. Until it is connected, `accept` filters incoming packets by source address. */
  createStream: (accept?: (from: Endpoint) => boolean) => IdentifiedStream
}

export interface IdentifiedStream {
  id: number
  stream: UdxStream
  /** Connects to the other side's stream. */
  connect: (remoteId: number, to: Endpoint) => void
}

/** Opens the socket on first use, and closes it after it has been idle for a few minutes. */
export class UdpSocket {
  #open: Promise<{ socket: UdxSocket; opened: OpenSocket }> | undefined
  #refCount = 0
  #idleTimer: NodeJS.Timeout | undefined

  /** Pair every call with `release`, even if it rejects. */
  async acquire(): Promise<OpenSocket> {
    this.#refCount += 1
    clearTimeout(this.#idleTimer)
    this.#open ??= openSocket()
    const opening = this.#open
    opening.catch(() => {
      if (this.#open === opening) this.#open = undefined
    })
    return (await opening).opened
  }

  release(): void {
    this.#refCount -= 1
    if (this.#refCount > 0) return
    clearTimeout(this.#idleTimer)
    this.#idleTimer = setTimeout(() => void this.close(), IDLE_MS).unref()
  }

  /** Ends all streams. Resolves within a second, even if peers do not respond. */
  async close(): Promise<void> {
    clearTimeout(this.#idleTimer)
    const open = this.#open
    this.#open = undefined
    const socket = (await open?.catch(() => undefined))?.socket
    if (socket === undefined) return
    for (const stream of socket.streams) stream.destroy()
    await within(CLOSE_MS, socket.close())
  }
}

/** `udx-native` is loaded here and nowhere else, since most nodes never need it. */
async function openSocket(): Promise<{ socket: UdxSocket; opened: OpenSocket }> {
  const { default: Udx } = await import('udx-native')
  const udx = new Udx()
  const socket = udx.createSocket()
  // Binds dual-stack, or IPv4 only if the host has no IPv6.
  socket.bind(0)
  const { port, family } = socket.address() as UdxAddress
  const send: OpenSocket['send'] = (bytes, to, ttl) => {
    try {
      socket.trySend(bytes, to.port, to.address, ttl)
    } catch {
      // Treat an unroutable address as packet loss.
    }
  }
  const listen: OpenSocket['listen'] = (handler) => {
    const onMessage = (bytes: Buffer, from: UdxAddress): void => handler(bytes, { address: from.host, port: from.port })
    socket.on('message', onMessage)
    return () => void socket.off('message', onMessage)
  }
  const createStream: OpenSocket['createStream'] = (accept = () => false) => {
    const id = randomBytes(4).readUInt32BE()
    const firewall = (_: UdxSocket, from: number, address: string): boolean => {
      try {
        return !accept({ address, port: from })
      } catch {
        // The socket is closing. An error here would end the process.
        return true
      }
    }
    const stream = udx.createStream(id, { firewall })
    // The peer may reset the stream before it is wrapped in a connection. That error surfaces on first use.
    stream.on('error', () => undefined)
    return { id, stream, connect: (remoteId, to) => stream.connect(socket, remoteId, to.port, to.address) }
  }
  return { socket, opened: { port, hasIpv6: family === 6, send, listen, createStream } }
}
