/**
 * Opens and accepts proxied TCP streams to and from one other member. Each runs over a carrier: a direct TLS socket if
 * possible, or else a libp2p stream.
 */
import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { Endpoint, PeerId } from '../../../protocol/messages/messages.ts'
import { OUTAGE_TIMEOUT_MS } from '../../core/outage.ts'
import { pause, settleWithin } from '../../core/waiting.ts'
import { splice } from '../../machine/privileged/network/splice.ts'
import { isRelayed } from '../p2p/addresses.ts'
import type { CandidateView } from '../paths/view.ts'
import { kindOf } from '../wireguard/endpoints.ts'
import { FramedStream, StreamError, type Traffic } from './framed.ts'
import { MAX_STREAMS, type Session, type Sessions } from './sessions.ts'
import { type Acceptor, dialTls, type StreamKey, streamKey } from './tls.ts'

/**
 * A stream's destination: a latency test, the member's own mesh address, or the fixed address of the job's head node.
 * It is not an IP address, so a member can reach only the peer's own mesh addresses.
 */
export const Target = { ping: 0, member: 1, head: 2 } as const
export type Target = (typeof Target)[keyof typeof Target]
const REFUSED = 0
const ACCEPTED = 1

/** How long a direct connection may take before libp2p is tried too. */
const HEAD_START_MS = 300
/** The request timeout. It is long, because a request can queue behind the job's data at a slow relay. */
const REQUEST_TIMEOUT_MS = 60_000
/** The retry interval after a direct connection has failed. */
const RETRY_MS = 30_000
const REOPEN_MS = 2000

class RefusedError extends StreamError {}

export interface LinkOptions {
  self: PeerId
  peer: PeerId
  secret: Uint8Array
  /** The peer's validated endpoints. */
  endpoints: Endpoint[]
  sessions: Sessions
  /** Whether streams wait for an unreachable peer instead of failing. */
  ridesOutOutages: boolean
  /** Shared by all links of the member. */
  traffic: Traffic
  /** Called for each inbound stream. Resolves once this side is ready for it. */
  onStream: () => Promise<void>
  /** Connects to a port inside the job's network. */
  connect: (target: number, port: number) => Promise<Socket>
  onChange: () => void
}

export class Link implements Acceptor {
  /** The key that authenticates the peer's inbound connections. */
  readonly key: StreamKey
  receivedBytes = 0
  readonly #options: LinkOptions
  readonly #outboundKey: StreamKey
  readonly #closed = new AbortController()
  readonly #carriers = new Set<Duplex>()
  #directPath: CandidateView | undefined
  #libp2pPath: CandidateView | undefined
  #session: Session | undefined
  #dialing: Promise<Session> | undefined

  constructor(options: LinkOptions) {
    const { secret, self, peer, sessions } = options
    this.#options = options
    this.key = streamKey(secret, peer, self)
    this.#outboundKey = streamKey(secret, self, peer)
    setMaxListeners(0, this.signal)
    sessions.admit(peer, { key: this.key, accept: (carrier) => this.accept(carrier) }, this.signal)
  }

  get signal(): AbortSignal {
    return this.#closed.signal
  }

  /** The path that new streams use. */
  get currentPath(): { streams: 'tls' | 'libp2p'; candidate: CandidateView | undefined } {
    return {
      streams: this.#directPath === undefined ? 'libp2p' : 'tls',
      candidate: this.#directPath ?? this.#libp2pPath
    }
  }

  /** Finds a path to the peer. Resolves once it has responded over TLS or libp2p. */
  async find(): Promise<void> {
    const direct = this.#findDirect()
    await settleWithin(HEAD_START_MS, direct)
    if (this.#directPath !== undefined) return
    await Promise.any([direct, this.#currentSession()]).catch(({ errors }: AggregateError) => {
      throw errors.at(-1)
    })
    // Try TLS once more: the peer may have just started listening, and a job often keeps its first connections open
    // until it ends.
    if (this.#directPath === undefined) await settleWithin(HEAD_START_MS, this.#findDirect())
  }

  /** Opens a stream to a port of the peer. Rejects if nothing listens there. */
  async open(target: Target, port: number): Promise<Duplex> {
    const deadlineMs = performance.now() + (this.#options.ridesOutOutages ? OUTAGE_TIMEOUT_MS : 0)
    for (;;) {
      try {
        const carrier = (await this.#dialDirect()) ?? (await (await this.#currentSession()).open())
        return await this.#request(carrier, target, port)
      } catch (error) {
        if (error instanceof RefusedError || performance.now() >= deadlineMs) throw error
        await pause(REOPEN_MS, this.signal)
      }
    }
  }

  accept(carrier: Duplex): void {
    const stream = this.#frame(carrier)
    this.#serve(stream).catch(() => stream.destroy())
  }

  /** Resets all streams. */
  close(): void {
    this.#closed.abort(new StreamError('the member has left'))
    for (const carrier of this.#carriers) carrier.destroy()
  }

  async #findDirect(): Promise<void> {
    const attempts = this.#options.endpoints.map(async (endpoint) => {
      const rttMs = await this.#ping(() => dialTls(endpoint, this.#outboundKey, this.signal))
      return { ...endpoint, kind: kindOf(endpoint.address), rttMs }
    })
    this.#directPath = await Promise.any(attempts)
    this.#options.onChange()
  }

  async #dialDirect(): Promise<Duplex | undefined> {
    try {
      return this.#directPath && (await dialTls(this.#directPath, this.#outboundKey, this.signal))
    } catch {
      if (this.#directPath === undefined) return undefined
      this.#directPath = undefined
      this.#options.onChange()
      this.#retryDirect().catch(() => {})
      return undefined
    }
  }

  async #retryDirect(): Promise<void> {
    while (this.#directPath === undefined) {
      await pause(RETRY_MS, this.signal)
      await this.#findDirect().catch(() => {})
    }
  }

  async #currentSession(): Promise<Session> {
    if (this.#session?.isCurrent() === true) return this.#session
    this.#dialing ??= this.#dialSession().finally(() => (this.#dialing = undefined))
    return await this.#dialing
  }

  async #dialSession(): Promise<Session> {
    const { sessions, peer, onChange, ridesOutOutages } = this.#options
    const session = await sessions.dial(peer, this.#outboundKey, this.signal, ridesOutOutages)
    this.#libp2pPath = { ...candidateOf(session), rttMs: await this.#ping(session.open) }
    this.#session = session
    onChange()
    return session
  }

  /** Measures the RTT on a second exchange, because the first one also waits for the peer to get ready. */
  async #ping(dial: () => Promise<Duplex>): Promise<number> {
    const stream = await this.#request(await dial(), Target.ping, 0)
    using _ = deadline(stream)
    const sentAt = performance.now()
    await stream.end(Buffer.of(0)).readExactly(1)
    stream.resume()
    return performance.now() - sentAt
  }

  async #request(carrier: Duplex, target: Target, port: number): Promise<FramedStream> {
    const stream = this.#frame(carrier)
    using _ = deadline(stream)
    stream.write(Buffer.of(target, port >> 8, port & 255))
    try {
      const [status] = await stream.readExactly(1)
      if (status === ACCEPTED) return stream
      throw new RefusedError(`nothing listens on port ${port}`)
    } catch (error) {
      stream.destroy()
      throw error
    }
  }

  async #serve(stream: FramedStream): Promise<void> {
    using _ = deadline(stream)
    const request = await stream.readExactly(3)
    await this.#options.onStream()
    if (request[0] === Target.ping) {
      stream.write(Buffer.of(ACCEPTED))
      return void stream.end(await stream.readExactly(1)).resume()
    }
    const socket = await this.#options.connect(request.readUInt8(0), request.readUInt16BE(1)).catch(() => undefined)
    if (socket === undefined) return void stream.end(Buffer.of(REFUSED)).resume()
    stream.write(Buffer.of(ACCEPTED))
    splice(socket, stream)
  }

  #frame(carrier: Duplex): FramedStream {
    this.#carriers.add(carrier.once('close', () => this.#carriers.delete(carrier)))
    if (this.signal.aborted || this.#carriers.size > MAX_STREAMS) carrier.destroy()
    carrier.on('data', ({ length }: Buffer) => (this.receivedBytes += length))
    return new FramedStream(carrier, this.#options.traffic)
  }
}

function deadline(stream: Duplex): Disposable {
  return setTimeout(() => stream.destroy(new StreamError('no answer')), REQUEST_TIMEOUT_MS)
}

function candidateOf({ address }: Session): CandidateView {
  const parts = address?.getComponents() ?? []
  const endpoint = { address: parts[0]?.value ?? '', port: Number(parts[1]?.value) || 0 }
  if (address === undefined || !isRelayed(address)) return { ...endpoint, kind: kindOf(endpoint.address) }
  return { ...endpoint, kind: 'relay', relay: parts.find(({ name }) => name === 'p2p')?.value }
}
