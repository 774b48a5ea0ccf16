/**
 * Reads requests and answers. To iterate over them would do the same, but takes several times as long, and each request and each
 * token comes this way.
 */
import type { IncomingMessage } from 'node:http'

/**
 * Calls `take` with each part of a message, and `onEnd` as soon as the last one was taken. Resolves then, and rejects if the
 * message was cut short or `take` throws.
 */
export async function eachPart(
  message: IncomingMessage,
  take: (part: Buffer) => void,
  onEnd: () => void = () => {}
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const cut = (): void => reject(message.errored ?? new Error('its connection closed'))
  message.on('data', (part: Buffer) => {
    try {
      take(part)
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
  // Each message ends with this, and to make an error takes long.
  message.on('close', () => {
    if (!message.readableEnded) cut()
  })
  // Then it says nothing any more.
  if (message.destroyed) cut()
  await promise
}
