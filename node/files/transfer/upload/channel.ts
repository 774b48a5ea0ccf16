import { once } from 'node:events'
import { PassThrough } from 'node:stream'
import { guardStream } from '../ask.ts'
import { sendBytes, type StreamReader } from '../wire.ts'
import type { Channel } from './difference.ts'

/** Runs a two-way `exchange` of bytes on a stream, and then closes the stream. Aborts if the peer stalls. */
export async function withChannel<T>(
  reader: StreamReader,
  signal: AbortSignal,
  onBytes: (direction: 'in' | 'out', bytes: number) => void,
  exchange: (channel: Channel) => Promise<T>
): Promise<T> {
  const { stream } = reader
  using stallGuard = guardStream(stream, signal)
  try {
    const result = await exchange({
      async send(bytes) {
        await sendBytes(stream, bytes, signal)
        stallGuard.refresh()
        onBytes('out', bytes.length)
      },
      async receive(length) {
        const bytes = await reader.exactly(length)
        stallGuard.refresh()
        onBytes('in', length)
        return bytes
      }
    })
    stream.close().catch(() => {})
    return result
  } catch (error) {
    stream.abort(error as Error)
    throw error
  }
}

/** Runs both sides of an exchange in this process. If one fails, the other ends too. */
export async function withPipe<T>(
  serve: (channel: Channel) => Promise<void>,
  receive: (channel: Channel) => Promise<T>
): Promise<T> {
  const failed = new AbortController()
  const run = async <R>(side: (channel: Channel) => Promise<R>, from: PassThrough, to: PassThrough): Promise<R> => {
    try {
      return await side({
        send: async (bytes) => void to.write(bytes),
        receive: async (length) => await readFrom(from, length, failed.signal)
      })
    } catch (error) {
      failed.abort(error)
      throw error
    }
  }
  const toReceiver = new PassThrough()
  const toServer = new PassThrough()
  const [received] = await Promise.allSettled([run(receive, toReceiver, toServer), run(serve, toServer, toReceiver)])
  if (received.status === 'rejected') throw failed.signal.reason
  return received.value
}

async function readFrom(stream: PassThrough, length: number, signal: AbortSignal): Promise<Buffer> {
  const chunks: Buffer[] = []
  for (let remaining = length; remaining > 0; ) {
    if (stream.readableLength === 0) await once(stream, 'readable', { signal })
    const chunk = stream.read(Math.min(remaining, stream.readableLength)) as Buffer
    chunks.push(chunk)
    remaining -= chunk.length
  }
  return Buffer.concat(chunks)
}
