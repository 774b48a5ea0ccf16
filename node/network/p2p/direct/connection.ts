/**
 * Adapts a udx stream (a reliable stream over UDP) to a raw libp2p connection, which is then upgraded with Noise and
 * yamux.
 */
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import type { AbortOptions, Logger, MessageStreamDirection } from '@libp2p/interface'
import { AbstractMultiaddrConnection } from '@libp2p/utils'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { UdxStream } from 'udx-native'
import { countTraffic } from '../../../core/usage/traffic.ts'
import type { Endpoint, PeerId } from '../../../../protocol/messages/common.ts'

/** NATs can expire an idle UDP mapping after 30 s. */
const KEEPALIVE_MS = 15_000
/**
 * Idle timeouts before a connection is aborted: short while data is unacknowledged (`waiting`), and more than two
 * keepalives otherwise. udx itself would retry for a minute.
 */
const IDLE_TIMEOUT_SECONDS = { waiting: 6, idle: 40 } as const

type SendPayload = Parameters<AbstractMultiaddrConnection['sendData']>[0]
type SendResult = ReturnType<AbstractMultiaddrConnection['sendData']>

/** The multiaddr of a direct connection. It includes the peer ID, so that a handshake with any other peer fails. */
export function directAddress({ address, port }: Endpoint, peer: PeerId): Multiaddr {
  return multiaddr(`/${isIPv6(address) ? 'ip6' : 'ip4'}/${address}/udp/${port}/p2p/${peer}`)
}

/**
 * Sending has backpressure: udx buffers a few round trips of data plus 256 KiB, and yamux then waits for `drain`.
 *
 * udx has no receive backpressure, but yamux's window of at most 2 MiB per stream bounds what is buffered here.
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
    this.#abortWhenIdle()
  }

  #abortWhenIdle(): void {
    const stream = this.#stream
    let received = stream.packetsReceived
    let seconds = 0
    // Count ticks instead of elapsed time, because after a local stall packets may still be waiting to be read.
    const timer = setInterval(() => {
      seconds = stream.packetsReceived === received ? seconds + 1 : 0
      received = stream.packetsReceived
      const limit = stream.inflight > 0 ? IDLE_TIMEOUT_SECONDS.waiting : IDLE_TIMEOUT_SECONDS.idle
      if (seconds >= limit) this.abort(new Error(`no data from the peer for ${seconds} s`))
    }, 1000).unref()
    this.addEventListener('close', () => clearInterval(timer))
  }

  override sendData(data: SendPayload): SendResult {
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

  /** udx cannot pause. Incoming data goes to the bounded `readBuffer`. */
  override sendPause(): void {}

  override sendResume(): void {}
}
