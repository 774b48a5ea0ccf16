/** Sends and receives envelopes directly between two peers, on one stream for each peer and channel. */
import type { Libp2p, Stream } from '@libp2p/interface'
import { peekEnvelope } from '../../../protocol/messages/envelope.ts'
import { MAX_ENVELOPE_BYTES, maxBytesOf } from '../../../protocol/messages/codec.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Bans } from './peers/bans.ts'
import type { OpenStream } from './dial.ts'
import { reasonOf, UnreachableError } from './errors.ts'
import { readFrames, sendFrame, WINDOW_BYTES } from './frames.ts'
import type { Limiter } from './limiter.ts'
import type { Channel, Verdict } from './p2p.ts'
import { pause } from '../../core/waiting.ts'
import { Queue } from '../../core/queues.ts'

export const CHANNEL_PROTOCOLS: Readonly<Record<Channel, string>> = Object.freeze({
  market: '/swarm/market/1.0.0',
  mesh: '/swarm/mesh/1.0.0'
})

/** Send queue limits: per peer and channel, and in total. */
const MAX_WAITING_BYTES = 1 << 20
const MAX_TOTAL_WAITING_BYTES = 256 << 20
/** Covers dialing, protocol negotiation and backpressure. */
const SEND_TIMEOUT_MS = 10_000
/** How long shutdown waits for streams to flush. */
const CLOSE_MS = 1000
/** Timeout from a frame's first byte to its last. */
const FRAME_MS = 10_000
/** Reading pauses while a peer exceeds its rate limit, so a whole flow-control window can pile up. */
const BUFFER_BYTES = WINDOW_BYTES + 65_536

export interface ChannelOptions {
  limiter: Limiter
  bans: Bans
  handle: (envelope: Uint8Array, from: PeerId) => Verdict
  openStream: OpenStream
}

/** The outbound stream of one peer and channel, and the messages that wait for it. */
interface Outbound {
  stream: Stream | undefined
  queue: Queue
  waitingBytes: number
  /**
   * Messages with a sequence number up to this one fail with `failure`: they were queued before the peer turned out to
   * be unreachable.
   */
  failedUpTo: number
  failure: UnreachableError | undefined
}

export function createChannels(node: Libp2p, options: ChannelOptions) {
  const outbound = new Map<string, Outbound>()
  const stopped = new AbortController()
  let waitingBytes = 0
  let lastSequence = 0

  const open = async (to: PeerId, channel: Channel, signal: AbortSignal): Promise<Stream> => {
    const stream = await options.openStream(to, CHANNEL_PROTOCOLS[channel], signal)
    // The other side never sends anything on this stream.
    stream.maxReadBufferLength = 4096
    return stream
  }

  /** Sends on the open stream or a new one. If the open stream turns out to be dead, it tries once more. */
  const write = async (slot: Outbound, to: PeerId, channel: Channel, envelope: Uint8Array): Promise<void> => {
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(SEND_TIMEOUT_MS)])
    const tried: string[] = []
    for (const attempt of [1, 2]) {
      const isNew = slot.stream?.status !== 'open' || slot.stream.writeStatus !== 'writable'
      try {
        if (isNew) slot.stream = await open(to, channel, signal)
        await sendFrame(slot.stream as Stream, envelope, signal)
        return
      } catch (error) {
        tried.push(...(error instanceof UnreachableError ? error.tried : [reasonOf(error)]))
        slot.stream?.abort(error as Error)
        slot.stream = undefined
        if (isNew || attempt === 2 || signal.aborted) throw new UnreachableError(to, tried, { cause: error })
      }
    }
  }

  const send = (to: PeerId, channel: Channel, envelope: Uint8Array): Promise<void> => {
    if (options.bans.isBanned(to))
      return Promise.reject(new UnreachableError(to, ['it is banned for sending invalid messages']))
    const key = `${channel}/${to}`
    const slot = outbound.get(key) ?? {
      stream: undefined,
      queue: new Queue(),
      waitingBytes: 0,
      failedUpTo: 0,
      failure: undefined
    }
    outbound.set(key, slot)
    const size = envelope.length
    if (slot.waitingBytes + size > MAX_WAITING_BYTES || waitingBytes + size > MAX_TOTAL_WAITING_BYTES) {
      return Promise.reject(new UnreachableError(to, [`${slot.waitingBytes} bytes already wait to be sent`]))
    }
    const sequence = ++lastSequence
    slot.waitingBytes += size
    waitingBytes += size
    return slot.queue.run(async () => {
      try {
        if (sequence <= slot.failedUpTo && slot.failure !== undefined) throw slot.failure
        await write(slot, to, channel, envelope)
      } catch (error) {
        if (sequence > slot.failedUpTo && error instanceof UnreachableError) {
          slot.failedUpTo = lastSequence
          slot.failure = error
        }
        throw error
      } finally {
        slot.waitingBytes -= size
        waitingBytes -= size
        if (slot.waitingBytes === 0 && slot.stream === undefined) outbound.delete(key)
      }
    })
  }

  const receive = async (frame: Uint8Array, from: PeerId): Promise<void> => {
    const size = frame.length
    for (let ms = options.limiter.waitMs(from, size); ms > 0; ms = options.limiter.waitMs(from, size)) {
      if (options.bans.isBanned(from)) throw new Error('banned')
      await pause(Math.min(ms, 1000), stopped.signal)
    }
    options.limiter.admit(from, size)
    const head = peekEnvelope(frame)
    if (head === undefined || head.from !== from || frame.length > maxBytesOf(head.type)) {
      if (options.bans.strike(from, 'not an envelope of its own')) throw new Error('banned')
      return
    }
    const verdict = options.handle(frame, from)
    options.limiter.checked(from, verdict, size)
    if (verdict === 'reject' && options.bans.strike(from, 'bad envelope')) throw new Error('banned')
  }

  const serve = async (stream: Stream, from: PeerId): Promise<void> => {
    try {
      const limits = { maxBytes: MAX_ENVELOPE_BYTES, withinMs: FRAME_MS, bufferBytes: BUFFER_BYTES }
      await readFrames(stream, limits, (frame) => receive(frame, from))
      await stream.close()
    } catch (error) {
      if (/Length|took longer/.test(`${(error as Error).name} ${reasonOf(error)}`))
        options.bans.strike(from, 'bad frame')
      stream.abort(error as Error)
    }
  }

  return {
    send,
    /** Forgets the streams to a peer that has disconnected. */
    forget: (peer: PeerId): void => {
      for (const channel of Object.keys(CHANNEL_PROTOCOLS)) {
        if (outbound.get(`${channel}/${peer}`)?.waitingBytes === 0) outbound.delete(`${channel}/${peer}`)
      }
    },
    start: async (): Promise<void> => {
      for (const protocol of Object.values(CHANNEL_PROTOCOLS)) {
        await node.handle(protocol, (stream, connection) => serve(stream, connection.remotePeer.toString()), {
          // One stream is in use, and the peer may replace it before this side notices its loss. The limit also bounds
          // read buffers.
          maxInboundStreams: 2,
          maxOutboundStreams: 16
        })
      }
    },
    stop: async (): Promise<void> => {
      stopped.abort(new Error('this node is stopping'))
      await node.unhandle(Object.values(CHANNEL_PROTOCOLS))
      await Promise.all([...outbound.values()].map(({ queue }) => queue.idle()))
      // Without a limit, `close` waits for a peer that has vanished until TCP gives up, which takes many minutes.
      const signal = AbortSignal.timeout(CLOSE_MS)
      const close = async ({ stream }: Outbound): Promise<void> =>
        await stream?.close({ signal }).catch((error: Error) => stream.abort(error))
      await Promise.all([...outbound.values()].map(close))
      outbound.clear()
    }
  }
}
