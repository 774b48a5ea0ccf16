/**
 * A job's connections to other members. The library sends a request to the control port, the node opens a stream and
 * replies with a listener that takes one connection. Both messages have 8 bytes: an address, a port, and then whether the
 * socket is blocking, or an error number.
 */
import type { AddressInfo, Socket } from 'node:net'
import { constants } from 'node:os'
import type { Duplex } from 'node:stream'
import { AwakeTimer } from '../host/awake.ts'
import { splice } from '../network/splice.ts'
import type { OpenStream } from '../verbs.ts'
import { ipNumber, ipText, Kind, realAddress } from './addresses.ts'
import { type JobSockets, systemError } from './sockets.ts'
import type { StateFile } from './state-file.ts'

const MESSAGE_BYTES = 8
const OPEN_MS = 60_000
/** How long a program may take to send its request, or to connect after the reply. */
const PROGRAM_MS = 30_000

/**
 * A connection on loopback cannot be kept pending, so `connect` itself waits to learn whether the port is open. That stops
 * the program's event loop. After this time a non-blocking socket is connected anyway, and reset if the stream fails.
 */
const NON_BLOCKING_MS = 1000

/** Each takes two of the node's descriptors. */
export const MAX_STREAMS = 16_384

export class OutgoingStreams {
  readonly #sockets: JobSockets
  readonly #state: StateFile
  #routes = new Map<string, OpenStream>()
  /** Targets whose latest stream is still open. Non-blocking sockets do not wait for these. */
  readonly #reached = new Map<string, Duplex>()
  #count = 0

  constructor(sockets: JobSockets, state: StateFile) {
    this.#sockets = sockets
    this.#state = state
  }

  route(addresses: readonly string[], open: OpenStream): void {
    this.#routes = new Map(addresses.map((address) => [address, open]))
  }

  /** Answers a connection to the control port. */
  serve(control: Socket): void {
    control.setTimeout(PROGRAM_MS + OPEN_MS, () => control.destroy())
    control.once('data', (request: Buffer) => {
      if (request.length === MESSAGE_BYTES) void this.#reply(request).then((reply) => control.end(reply))
      else control.destroy()
    })
  }

  /** Opens a stream, and returns where to connect to it. */
  async prepare(address: string, port: number, isBlocking: boolean): Promise<AddressInfo> {
    this.#sockets.checkOpen()
    const open = this.#routes.get(address)
    if (open === undefined) throw systemError('EHOSTUNREACH')
    if (this.#count >= MAX_STREAMS) throw systemError('ENOBUFS')
    const host = realAddress(Kind.stream, this.#state.addTarget(address, port))
    const opening = this.#open(host, async () => await open(address, port))
    opening.catch(() => this.#reached.delete(host))
    if (isBlocking) await opening
    else if (!this.#reached.has(host)) await atMost(opening, NON_BLOCKING_MS)
    const abandon = (): void => void opening.then((stream) => this.#sockets.cut(stream)).catch(() => {})
    try {
      const server = await this.#sockets.listen(host, 0, { allowHalfOpen: true, pauseOnConnect: true })
      const unused = new AwakeTimer(() => server.close(abandon), PROGRAM_MS)
      server.once('close', () => unused.clear())
      server.once('connection', (socket) => {
        unused.clear()
        server.close()
        this.#sockets.resetUnlessEnded(socket)
        opening.then((stream) => splice(socket, stream)).catch(() => this.#sockets.cut(socket))
      })
      return server.address() as AddressInfo
    } catch (error) {
      abandon()
      throw error
    }
  }

  async #reply(request: Buffer): Promise<Buffer> {
    const reply = Buffer.alloc(MESSAGE_BYTES)
    try {
      const real = await this.prepare(ipText(request.readUInt32LE(0)), request.readUInt16LE(4), request[6] === 1)
      reply.writeUInt32LE(ipNumber(real.address), 0)
      reply.writeUInt16LE(real.port, 4)
    } catch (error) {
      const { code } = error as { code: keyof typeof constants.errno }
      reply.writeUInt16LE(constants.errno[code] ?? constants.errno.ENETDOWN, 6)
    }
    return reply
  }

  async #open(target: string, open: () => Promise<Duplex>): Promise<Duplex> {
    this.#count++
    const opening = open().then(
      (stream) => {
        this.#sockets.track(stream)
        this.#reached.set(target, stream)
        whenClosed(stream, () => {
          this.#count--
          if (this.#reached.get(target) === stream) this.#reached.delete(target)
        })
        return stream
      },
      (cause: Error) => {
        this.#count--
        throw Object.assign(new Error(cause.message, { cause }), { code: 'ECONNREFUSED' })
      }
    )
    const stream = await atMost(opening, OPEN_MS)
    if (stream !== undefined) return stream
    opening.then((late) => this.#sockets.cut(late)).catch(() => {})
    throw systemError('ETIMEDOUT')
  }
}

function whenClosed(side: Duplex, then: () => void): void {
  if (side.destroyed) then()
  else side.once('close', then)
}

/** The result, or undefined if it takes longer. */
async function atMost<T>(work: Promise<T>, ms: number): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>()
  using _ = new AwakeTimer(() => late.resolve(undefined), ms)
  return await Promise.race([work, late.promise])
}
