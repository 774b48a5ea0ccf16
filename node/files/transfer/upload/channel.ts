import { guard } from '../ask.ts'
import { sendBytes, type StreamReader } from '../wire.ts'
import type { Channel } from './difference.ts'

/** Runs an exchange on a stream and then ends the stream. A peer that stalls is given up. */
export async function withChannel<T>(
  reader: StreamReader,
  signal: AbortSignal,
  onBytes: (direction: 'in' | 'out', bytes: number) => void,
  exchange: (channel: Channel) => Promise<T>
): Promise<T> {
  const { stream } = reader
  using watch = guard(stream, signal)
  try {
    const result = await exchange({
      async send(bytes) {
        await sendBytes(stream, bytes, signal)
        watch.refresh()
        onBytes('out', bytes.length)
      },
      async receive(length) {
        const bytes = await reader.exactly(length)
        watch.refresh()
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
