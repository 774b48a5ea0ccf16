/**
 * A minimal STUN server. Every node runs one on the UDP port with the same number as its TCP port, so
 * the servers need no discovery of their own.
 */
import type { Socket } from 'node:dgram'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { bindUdp, type DatagramPort, datagramPort } from './datagram-port.ts'
import { decodeRequest, encodeReply } from './stun-wire.ts'

/** A reply costs about 20 µs, so this limits a flood to a few percent of one core. */
const MAX_REPLIES_PER_SECOND = 2_000

/** Listens on the main port, and on a random alternate port for NAT behavior tests. */
export class StunServer {
  readonly #main: Socket
  readonly #alternate: Socket
  readonly #alternateSender: DatagramPort
  #currentSecond = 0
  #repliesThisSecond = 0

  private constructor(main: Socket, alternate: Socket) {
    this.#main = main
    this.#alternate = alternate
    this.#alternateSender = datagramPort(alternate)
    for (const socket of [main, alternate]) {
      const receiver = datagramPort(socket)
      receiver.listen((bytes, from) => this.#respond(receiver, bytes, from))
      socket.on('error', () => {})
      socket.unref()
    }
  }

  /** Resolves with undefined if the port is in use. A node also works without a STUN server. */
  static async start(port: number, isLoopbackOnly = false): Promise<StunServer | undefined> {
    const main = await bindUdp(port, isLoopbackOnly)
    const alternate = main && (await bindUdp(0, isLoopbackOnly))
    if (main !== undefined && alternate !== undefined) return new StunServer(main, alternate)
    main?.close()
    return undefined
  }

  get port(): number {
    return this.#main.address().port
  }

  stop(): void {
    this.#main.close()
    this.#alternate.close()
  }

  #respond(receiver: DatagramPort, bytes: Uint8Array, from: Endpoint): void {
    const request = decodeRequest(bytes)
    if (request === undefined || !this.#mayReply()) return
    const reply = encodeReply({ id: request.id, mapped: from, otherPort: this.#alternate.address().port })
    const sender = request.fromOtherPort ? this.#alternateSender : receiver
    sender.send(reply, from)
  }

  #mayReply(): boolean {
    const second = Math.floor(performance.now() / 1000)
    if (second !== this.#currentSecond) this.#repliesThisSecond = 0
    this.#currentSecond = second
    return ++this.#repliesThisSecond <= MAX_REPLIES_PER_SECOND
  }
}
