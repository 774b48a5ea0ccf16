/**
 * Reads request and response bodies through events. Async iteration is several times slower, and every request and
 * token passes through here.
 */
import type { IncomingMessage } from 'node:http'

/**
 * Calls `onChunk` with each chunk of a message, and `onEnd` right after the last one, then resolves. Rejects if the
 * message was truncated or `onChunk` throws.
 */
export async function eachPart(
  message: IncomingMessage,
  onChunk: (chunk: Buffer) => void,
  onEnd: () => void = () => {}
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const rejectTruncated = (): void => reject(message.errored ?? new Error('its connection closed'))
  message.on('data', (chunk: Buffer) => {
    try {
      onChunk(chunk)
    } catch (error) {
      message.destroy(error as Error)
    }
  })
  message.on('end', () => {
    try {
      onEnd()
      resolve()
    } catch (error) {
      reject(error as Error)
    }
  })
  message.on('error', reject)
  // Every message emits `close`, and creating an Error is slow, so create one only for a truncated message.
  message.on('close', () => {
    if (!message.readableEnded) rejectTruncated()
  })
  // A message that is already destroyed emits no more events.
  if (message.destroyed) rejectTruncated()
  await promise
}
