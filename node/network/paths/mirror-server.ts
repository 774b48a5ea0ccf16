/**
 * A mirror tells whoever asks from which address its datagram came. Every node is one, at the UDP port with the number
 * of its TCP port, so that whoever knows a node's address has a mirror too.
 */
import type { Socket } from 'node:dgram'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { bindUdp, type DatagramPort, datagramPort } from './datagram-port.ts'
import { decodeRequest, encodeReply } from './mirror-wire.ts'

/** Most replies a second. Each costs about 20 µs, so a flood takes some percent of one core. */
const MAX_REPLIES_PER_SECOND = 2_000

/** Mirrors of one node, one for each port that it listens on. */
export class Mirror {
  readonly #main: Socket
  readonly #other: Socket
  readonly #otherSender: DatagramPort
  #second = 0
  #replies = 0

  private constructor(main: Socket, other: Socket) {
    this.#main = main
    this.#other = other
    this.#otherSender = datagramPort(other)
    for (const socket of [main, other]) {
      const receiver = datagramPort(socket)
      receiver.listen((bytes, from) => this.#answer(receiver, bytes, from))
      socket.on('error', () => {})
      socket.unref()
    }
  }

  /** Resolves with undefined if another program has the port. A node works without a mirror, too. */
  static async start(port: number): Promise<Mirror | undefined> {
    const main = await bindUdp(port)
    const other = main && (await bindUdp(0))
    if (main !== undefined && other !== undefined) return new Mirror(main, other)
    main?.close()
    return undefined
  }

  get port(): number {
    return this.#main.address().port
  }

  stop(): void {
    this.#main.close()
    this.#other.close()
  }

  #answer(receiver: DatagramPort, bytes: Uint8Array, from: Endpoint): void {
    const request = decodeRequest(bytes)
    if (request === undefined || !this.#mayReply()) return
    const reply = encodeReply({ id: request.id, mapped: from, otherPort: this.#other.address().port })
    const sender = request.fromOtherPort ? this.#otherSender : receiver
    sender.send(reply, from)
  }

  #mayReply(): boolean {
    const second = Math.floor(performance.now() / 1000)
    if (second !== this.#second) this.#replies = 0
    this.#second = second
    return ++this.#replies <= MAX_REPLIES_PER_SECOND
  }
}
