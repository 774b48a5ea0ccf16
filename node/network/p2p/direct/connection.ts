/** A udx stream as libp2p needs it to make a connection: encrypted by noise and divided into streams by yamux. */
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import type { AbortOptions, Logger, MessageStreamDirection } from '@libp2p/interface'
import { AbstractMultiaddrConnection } from '@libp2p/utils'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { UdxStream } from 'udx-native'
import { countTraffic } from '../../../core/usage/traffic.ts'
import type { Endpoint, PeerId } from '../../../../protocol/messages/common.ts'

/** Routers forget a UDP mapping after 30 s of silence or later. */
const KEEPALIVE_MS = 15_000
/**
 * A way that has died is left after this many seconds in which nothing arrived: few if an acknowledgement is due, and
 * more than two keepalives otherwise. udx itself would try for a minute.
 */
const SILENT_SECONDS = { waiting: 6, idle: 40 } as const

type Sending = Parameters<AbstractMultiaddrConnection['sendData']>[0]
type Sent = ReturnType<AbstractMultiaddrConnection['sendData']>

/** Address of a direct connection. It ends with the peer's id, and the handshake with anybody else fails. */
export function directAddress({ address, port }: Endpoint, peer: PeerId): Multiaddr {
  return multiaddr(`/${isIPv6(address) ? 'ip6' : 'ip4'}/${address}/udp/${port}/p2p/${peer}`)
}

/**
 * Sending: udx says when it has enough (some round trips' worth, and 256 KiB), and yamux's streams wait for its `drain`.
 *
 * Receiving: udx cannot make the other side wait. yamux does that for each stream, with a window of at most 2 MiB, so
 * nothing piles up here.
 */
export class UdxConnection extends AbstractMultiaddrConnection {
  readonly #stream: UdxStream

  constructor(stream: UdxStream, init: { remoteAddr: Multiaddr; direction: MessageStreamDirection; log: Logger }) {
    super(init)
    this.#stream = stream
    stream.setKeepalive(KEEPALIVE_MS)
    stream.on('data', (bytes) => {
      countTraffic(bytes.byteLength)
      this.onData(bytes)
    })
    stream.on('drain', () => this.safeDispatchEvent('drain'))
    stream.on('error', (error) => this.abort(error))
    stream.on('end', () => {
      stream.end()
      this.onTransportClosed()
    })
    stream.on('close', () => this.onTransportClosed())
    this.#endIfSilent()
  }

  #endIfSilent(): void {
    const stream = this.#stream
    let received = stream.packetsReceived
    let seconds = 0
    // Seconds are counted, not measured: a busy process has packets that wait to be read.
    const timer = setInterval(() => {
      seconds = stream.packetsReceived === received ? seconds + 1 : 0
      received = stream.packetsReceived
      const limit = stream.inflight > 0 ? SILENT_SECONDS.waiting : SILENT_SECONDS.idle
      if (seconds >= limit) this.abort(new Error(`no data from the peer for ${seconds} s`))
    }, 1000).unref()
    this.addEventListener('close', () => clearInterval(timer))
  }

  override sendData(data: Sending): Sent {
    let sentBytes = 0
    for (const bytes of data) {
      sentBytes += bytes.byteLength
      countTraffic(bytes.byteLength)
      if (!this.#stream.write(bytes)) return { sentBytes, canSendMore: false }
    }
    return { sentBytes, canSendMore: true }
  }

  override async sendClose(options?: AbortOptions): Promise<void> {
    if (this.#stream.destroyed) return
    this.#stream.end()
    await once(this.#stream, 'close', options)
  }

  override sendReset(): void {
    this.#stream.destroy()
  }

  /** What arrives meanwhile waits in `readBuffer`, whose length is limited. */
  override sendPause(): void {}

  override sendResume(): void {}
}
