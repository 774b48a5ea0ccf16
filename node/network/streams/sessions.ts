/**
 * Proxied streams over libp2p, for members that cannot be dialed directly. All streams from one member to another share
 * a session: one libp2p stream with a nested yamux. They therefore do not count against libp2p's stream limits, and
 * cannot queue more than one window of data ahead of heartbeats.
 */
import { randomUUID } from 'node:crypto'
import { Duplex } from 'node:stream'
import type { MessageStream, Stream, StreamMuxer } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import { yamux } from '@libp2p/yamux'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { pause } from '../../core/waiting.ts'
import { isOutdated } from '../p2p/direct/direct.ts'
import { chunks, sendAll, WINDOW_BYTES } from '../p2p/frames.ts'
import type { P2p } from '../p2p/p2p.ts'
import { BUFFER_BYTES, StreamError } from './framed.ts'
import { ResumableStream } from './resumable.ts'
import type { Acceptor, StreamKey } from './tls.ts'

/** Limit on open connections between two members. */
export const MAX_STREAMS = 8192
const HELLO_TIMEOUT_MS = 15_000
const HELLO_FRAME_OPTIONS = { maxDataLength: 128 }
const REDIAL_MS = 1000
/** Limit per member. Without a carrier, a session does not count against libp2p's limits. */
const MAX_RESUMABLES = 128

export interface Session {
  /** The remote address of the libp2p connection. */
  address: Multiaddr | undefined
  /** False once the session has ended, or a direct connection has replaced its relayed one. */
  isCurrent: () => boolean
  open: () => Promise<Duplex>
}

type Network = Pick<P2p, 'openMemberStream' | 'handleMemberStream'>

/** Manages the sessions of all leases on a node. A session ends when its signal aborts. */
export class Sessions {
  readonly #network: Network
  readonly #admitted = new Map<string, Acceptor & { signal: AbortSignal; resumables: Map<string, ResumableStream> }>()

  constructor(network: Network) {
    this.#network = network
    network.handleMemberStream((stream, from) => this.#serve(stream, from).catch((error: Error) => stream.abort(error)))
  }

  /** Accepts sessions from a member. libp2p authenticates the peer, and the key's identity selects the job attempt. */
  admit(peer: PeerId, acceptor: Acceptor, signal: AbortSignal): void {
    const name = `${peer} ${acceptor.key.identity}`
    this.#admitted.set(name, { ...acceptor, signal, resumables: new Map() })
    signal.addEventListener('abort', () => this.#admitted.delete(name))
  }

  /** @param isResumable whether the session outlives its libp2p connection. */
  async dial(peer: PeerId, { identity }: StreamKey, ended: AbortSignal, isResumable = false): Promise<Session> {
    const id = randomUUID()
    const { stream, address } = await this.#greet(peer, isResumable ? `${identity} open ${id}` : identity, ended)
    const resumable = isResumable ? new ResumableStream(stream) : undefined
    const muxer = multiplex(resumable ?? stream, ended)
    if (resumable !== undefined) this.#redial(resumable, peer, `${identity} resume ${id}`, ended).catch(() => {})
    return {
      address,
      isCurrent: () => muxer.status === 'open' && !isOutdated(stream),
      open: async () => duplexOf(await muxer.createStream())
    }
  }

  async #greet(peer: PeerId, hello: string, ended: AbortSignal): ReturnType<Network['openMemberStream']> {
    const signal = AbortSignal.any([ended, AbortSignal.timeout(HELLO_TIMEOUT_MS)])
    const { stream, address } = await this.#network.openMemberStream(peer, signal)
    try {
      const frames = lpStream(stream, HELLO_FRAME_OPTIONS)
      await frames.write(Buffer.from(hello), { signal })
      await frames.read({ signal })
      ended.throwIfAborted()
      return { stream: frames.unwrap(), address }
    } catch (error) {
      stream.abort(error as Error)
      throw error
    }
  }

  /** Replaces a lost carrier. The new one is often relayed, and is replaced again once hole punching has worked. */
  async #redial(session: ResumableStream, peer: PeerId, hello: string, ended: AbortSignal): Promise<void> {
    for (; session.status === 'open'; await pause(REDIAL_MS, ended)) {
      if (session.carrier !== undefined && !isOutdated(session.carrier)) continue
      const next = await this.#greet(peer, hello, ended).catch(() => undefined)
      if (next !== undefined) session.attach(next.stream)
    }
  }

  async #serve(stream: Stream, from: PeerId): Promise<void> {
    const signal = AbortSignal.timeout(HELLO_TIMEOUT_MS)
    const frames = lpStream(stream, HELLO_FRAME_OPTIONS)
    const hello = Buffer.from((await frames.read({ signal })).subarray()).toString()
    const [identity, verb, id = ''] = hello.split(' ')
    const admitted = this.#admitted.get(`${from} ${identity}`)
    if (admitted === undefined) throw new StreamError('not a member')
    await frames.write(Uint8Array.of(1), { signal })
    admitted.signal.throwIfAborted()
    const carrier = frames.unwrap()
    const { resumables } = admitted
    const existing = resumables.get(id)
    if (existing !== undefined) return existing.attach(carrier)
    const resumable = verb === undefined ? undefined : new ResumableStream(carrier)
    if (resumable !== undefined) {
      if (verb !== 'open' || resumables.size >= MAX_RESUMABLES) return await resumable.close()
      resumables.set(id, resumable)
      resumable.addEventListener('close', () => resumables.delete(id))
    }
    const muxer = multiplex(resumable ?? carrier, admitted.signal)
    muxer.addEventListener('stream', ({ detail }) => admitted.accept(duplexOf(detail)))
  }
}

function multiplex(stream: MessageStream, signal: AbortSignal): StreamMuxer {
  signal.throwIfAborted()
  // Every inner stream can write one chunk before backpressure reaches it.
  stream.maxWriteBufferLength = 256 << 20
  const end = (): void => stream.abort(new StreamError('the session is over'))
  signal.addEventListener('abort', end)
  stream.addEventListener('remoteCloseWrite', end)
  stream.addEventListener('close', () => signal.removeEventListener('abort', end))
  return yamux({
    enableKeepAlive: true,
    maxInboundStreams: stream.direction === 'inbound' ? MAX_STREAMS : 0,
    maxOutboundStreams: MAX_STREAMS,
    streamOptions: { maxStreamWindowSize: WINDOW_BYTES }
  })().createStreamMuxer(stream)
}

function duplexOf(stream: Stream): Duplex {
  const incoming = chunks(stream)
  const duplex = new Duplex({
    highWaterMark: BUFFER_BYTES,
    read() {
      incoming.next().then(
        ({ done, value }) => this.push(done === true ? null : value.subarray()),
        (error: Error) => this.destroy(error)
      )
    },
    write: (bytes: Buffer, _, done) => void sendAll(stream, bytes).then(() => done(), done),
    final: (done) => void stream.close().then(() => done(), done),
    destroy(error, done) {
      if (stream.status === 'open') stream.abort(error ?? new StreamError('the connection was reset'))
      done(error)
    }
  })
  return duplex.on('error', () => {})
}
