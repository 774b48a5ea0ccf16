/** A minimal protocol between two nodes: one line of JSON in each direction. */
import type { Duplex } from 'node:stream'

const MAX_LINE_CHARS = 8192

/**
 * Reads the line that the other machine sends. What follows it stays in the connection.
 * @throws Error if it sends no JSON, or nothing until the signal aborts
 */
export async function readOneLine(
  connection: Duplex,
  signal: AbortSignal,
  maxChars: number = MAX_LINE_CHARS
): Promise<unknown> {
  const abort = (): void => void connection.destroy(new Error('no response'))
  signal.addEventListener('abort', abort, { once: true })
  try {
    const decoder = new TextDecoder()
    let text = ''
    for await (const chunk of connection.iterator({ destroyOnReturn: false })) {
      const bytes = Buffer.from(chunk as Uint8Array)
      const end = bytes.indexOf('\n') + 1
      text += decoder.decode(end === 0 ? bytes : bytes.subarray(0, end), { stream: true })
      if (end > 0 && end < bytes.length) connection.unshift(bytes.subarray(end))
      if (end > 0 || text.length > maxChars) break
    }
    return JSON.parse(text.slice(0, maxChars))
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

export function encodeJsonLine(value: object): string {
  return `${JSON.stringify(value)}\n`
}
