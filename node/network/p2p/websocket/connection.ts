/** An open WebSocket as a libp2p connection, with backpressure in both directions. */
import { once } from 'node:events'
import type { AbortOptions } from '@libp2p/interface'
import { AbstractMultiaddrConnection, type AbstractMultiaddrConnectionInit, type SendResult } from '@libp2p/utils'
import type { WebSocket } from 'ws'

/** Bounds memory use: each message is buffered in full, even before its sender is authenticated. */
const MAX_MESSAGE_BYTES = 1024 * 1024
const MAX_BUFFERED_BYTES = 256 * 1024

/** Compression is off, because encrypted bytes do not compress. */
export const SOCKET_OPTIONS = { perMessageDeflate: false, maxPayload: MAX_MESSAGE_BYTES } as const

export class WebSocketConnection extends AbstractMultiaddrConnection {
  readonly #socket: WebSocket
  #unsentBytes = 0
  #isFull = false

  constructor(socket: WebSocket, init: AbstractMultiaddrConnectionInit) {
    super(init)
    this.#socket = socket
    socket.on('message', (data) => {
      try {
        this.onData(data as Buffer)
      } catch (error) {
        this.abort(error as Error)
      }
    })
    socket.on('error', (error) => this.abort(error))
    socket.once('close', () => this.onTransportClosed())
  }

  sendData(data: Parameters<AbstractMultiaddrConnection['sendData']>[0]): SendResult {
    const message = data.subarray(0, Math.min(data.byteLength, MAX_MESSAGE_BYTES))
    this.#unsentBytes += message.length
    this.#isFull = this.#unsentBytes >= MAX_BUFFERED_BYTES
    this.#socket.send(message, () => {
      this.#unsentBytes -= message.length
      if (!this.#isFull || this.#unsentBytes >= MAX_BUFFERED_BYTES) return
      this.#isFull = false
      if (this.#socket.readyState === this.#socket.OPEN) this.safeDispatchEvent('drain')
    })
    return { sentBytes: message.length, canSendMore: !this.#isFull }
  }

  /** `ws` destroys the socket if the peer does not respond within 30 s. */
  async sendClose({ signal }: AbortOptions = {}): Promise<void> {
    if (this.#socket.readyState === this.#socket.CLOSED) return
    this.#socket.close()
    await once(this.#socket, 'close', { signal }).finally(() => this.#socket.terminate())
  }

  sendReset(): void {
    this.#socket.terminate()
  }

  sendPause(): void {
    this.#socket.pause()
  }

  sendResume(): void {
    this.#socket.resume()
  }
}
