/** Copies the node's output to the monitor's. */
import type { Readable, Writable } from 'node:stream'

/**
 * Matches a colour sequence, or any control character except tab and newline. Only colours are kept: other escape
 * sequences can make a terminal type into root's shell.
 */
const CONTROL = /\p{Cc}(?<![\t\n])(?:\[[0-9;]*m)?/gu

/**
 * Resolves when `source` ends. Failed writes are dropped, so that the node survives a closed terminal or a full disk.
 */
export async function copyOutput(source: Readable | null, destination: Writable): Promise<void> {
  destination.on('error', () => {})
  for await (const chunk of source?.setEncoding('utf8') ?? []) {
    const text = (chunk as string).replaceAll(CONTROL, (found) => (found.startsWith('\x1b[') ? found : ''))
    await new Promise((resolve) => destination.write(text, resolve))
  }
}
