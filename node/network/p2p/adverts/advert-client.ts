/**
 * Sends put and get requests to advert holders, the DHT nodes that store adverts. An advert is a provider's signed
 * description of its resources.
 */
import type { Stream } from '@libp2p/interface'
import { type LengthPrefixedStream, lpStream } from '@libp2p/utils'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import type { AdvertHolder } from './advert-holder.ts'
import {
  type AdvertReply,
  type AdvertRequest,
  ADVERT_PROTOCOL,
  decodeReply,
  encodeRequest,
  MAX_REPLY_BYTES
} from './advert-wire.ts'
import type { OpenStream } from '../dial.ts'
import { reasonOf } from '../errors.ts'
import { Queue } from '../../../core/queues.ts'

/** Sends a request to a holder. Rejects if there is no response before the signal aborts. */
export type HolderClient = (peer: PeerId, request: AdvertRequest, signal: AbortSignal) => Promise<AdvertReply>

interface HolderStream {
  stream: Stream | undefined
  frames: LengthPrefixedStream | undefined
  queue: Queue
}

/** Beyond this limit, the least recently used stream is closed. */
const MAX_STREAMS = 256

/**
 * Keeps one stream open per holder and sends requests on it in sequence, because opening a stream costs several times
 * as much as a request. A dead stream is reopened once. Requests to this node are answered locally.
 */
export function createAdvertClient(self: PeerId, holder: AdvertHolder, openStream: OpenStream): HolderClient {
  const streams = new Map<PeerId, HolderStream>()

  const streamTo = (peer: PeerId): HolderStream => {
    const entry = streams.get(peer) ?? { stream: undefined, frames: undefined, queue: new Queue() }
    streams.delete(peer)
    streams.set(peer, entry)
    if (streams.size > MAX_STREAMS) {
      const [oldest, { stream }] = streams.entries().next().value as [PeerId, HolderStream]
      streams.delete(oldest)
      stream?.abort(new Error('not needed any more'))
    }
    return entry
  }
  const exchange = async (
    entry: HolderStream,
    peer: PeerId,
    request: Uint8Array,
    signal: AbortSignal
  ): Promise<AdvertReply> => {
    if (entry.frames === undefined || entry.stream?.status !== 'open') {
      entry.stream = await openStream(peer, ADVERT_PROTOCOL, signal)
      entry.frames = lpStream(entry.stream, { maxDataLength: MAX_REPLY_BYTES })
    }
    await entry.frames.write(request, { signal })
    return decodeReply((await entry.frames.read({ signal })).subarray())
  }
  const abortStream = (entry: HolderStream, error: unknown): void => {
    entry.stream?.abort(error instanceof Error ? error : new Error(reasonOf(error)))
    entry.stream = undefined
    entry.frames = undefined
  }

  return (peer, request, signal) => {
    if (peer === self) return Promise.resolve(holder.answer(request, self))
    const entry = streamTo(peer)
    const bytes = encodeRequest(request)
    return entry.queue.run(async () => {
      signal.throwIfAborted()
      for (;;) {
        const wasOpen = entry.frames !== undefined
        try {
          return await exchange(entry, peer, bytes, signal)
        } catch (error) {
          abortStream(entry, error)
          if (!wasOpen || signal.aborted) throw error
        }
      }
    })
  }
}
