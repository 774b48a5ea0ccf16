/**
 * A job's outgoing connections to other members. The job's preloaded network library sends a request to the control
 * port. The node opens a stream, and replies with the address of a listener that accepts one connection. Both messages
 * have 8 bytes: an address, a port, and then a blocking flag (request) or an errno (reply).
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
/** A job that rides out outages waits this long for a stream. In other jobs, opening one fails earlier by itself. */
const OPEN_TIMEOUT_MS = 900_000
/** How long a program may take to send its request, or to connect after the reply. */
const PROGRAM_TIMEOUT_MS = 30_000

/**
 * A loopback connection cannot be kept pending, so `connect` itself blocks until the port is known to be open. That
 * stalls the program's event loop. After this time a non-blocking socket is connected anyway, and reset if the stream
 * fails.
 */
const NON_BLOCKING_WAIT_MS = 1000

/** Each stream uses two of the node's descriptors. */
export const MAX_STREAMS = 16_384

export class OutgoingStreams {
  readonly #sockets: JobSockets
  readonly #state: StateFile
  #routes = new Map<string, OpenStream>()
  /** Targets whose latest stream is still open. Non-blocking sockets do not wait for these. */
  readonly #reachedTargets = new Map<string, Duplex>()
  #streamCount = 0

  constructor(sockets: JobSockets, state: StateFile) {
    this.#sockets = sockets
    this.#state = state
  }

  route(addresses: readonly string[], open: OpenStream): void {
    this.#routes = new Map(addresses.map((address) => [address, open]))
  }

  /** Handles a connection to the control port. */
  serve(control: Socket): void {
    control.setTimeout(PROGRAM_TIMEOUT_MS + OPEN_TIMEOUT_MS, () => control.destroy())
    control.once('data', (request: Buffer) => {
      if (request.length === MESSAGE_BYTES) void this.#reply(request).then((reply) => control.end(reply))
      else control.destroy()
    })
  }

  /** Opens a stream, and returns the local address that the program must connect to. */
  async prepare(address: string, port: number, isBlocking: boolean): Promise<AddressInfo> {
    this.#sockets.checkOpen()
    const open = this.#routes.get(address)
    if (open === undefined) throw systemError('EHOSTUNREACH')
    if (this.#streamCount >= MAX_STREAMS) throw systemError('ENOBUFS')
    const host = realAddress(Kind.stream, this.#state.addTarget(address, port))
    const opening = this.#open(host, async () => await open(address, port))
    opening.catch(() => this.#reachedTargets.delete(host))
    if (isBlocking) await opening
    else if (!this.#reachedTargets.has(host)) await withTimeout(opening, NON_BLOCKING_WAIT_MS)
    const abandon = (): void => void opening.then((stream) => this.#sockets.cut(stream)).catch(() => {})
    try {
      const server = await this.#sockets.listen(host, 0, { allowHalfOpen: true, pauseOnConnect: true })
      const acceptTimer = new AwakeTimer(() => server.close(abandon), PROGRAM_TIMEOUT_MS)
      server.once('close', () => acceptTimer.clear())
      server.once('connection', (socket) => {
        acceptTimer.clear()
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
    this.#streamCount++
    const opening = open().then(
      (stream) => {
        this.#sockets.track(stream)
        this.#reachedTargets.set(target, stream)
        whenClosed(stream, () => {
          this.#streamCount--
          if (this.#reachedTargets.get(target) === stream) this.#reachedTargets.delete(target)
        })
        return stream
      },
      (cause: Error) => {
        this.#streamCount--
        throw Object.assign(new Error(cause.message, { cause }), { code: 'ECONNREFUSED' })
      }
    )
    const stream = await withTimeout(opening, OPEN_TIMEOUT_MS)
    if (stream !== undefined) return stream
    opening.then((lateStream) => this.#sockets.cut(lateStream)).catch(() => {})
    throw systemError('ETIMEDOUT')
  }
}

function whenClosed(stream: Duplex, callback: () => void): void {
  if (stream.destroyed) callback()
  else stream.once('close', callback)
}

/** Resolves with the result, or with undefined after `ms`. */
async function withTimeout<T>(work: Promise<T>, ms: number): Promise<T | undefined> {
  const timeout = Promise.withResolvers<undefined>()
  using _ = new AwakeTimer(() => timeout.resolve(undefined), ms)
  return await Promise.race([work, timeout.promise])
}
