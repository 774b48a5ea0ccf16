/** Copies the node's output to the monitor's. */
import type { Readable, Writable } from 'node:stream'

/** A colour, or any control character but tab and newline. Other sequences can make a terminal type into root's shell. */
const CONTROL = /\p{Cc}(?<![\t\n])(?:\[[0-9;]*m)?/gu

/** Resolves at the end of `from`. Failed writes are dropped: a node outlives its terminal and a full disk. */
export async function copyOutput(from: Readable | null, to: Writable): Promise<void> {
  to.on('error', () => {})
  for await (const chunk of from?.setEncoding('utf8') ?? []) {
    const text = (chunk as string).replaceAll(CONTROL, (found) => (found.startsWith('\x1b[') ? found : ''))
    await new Promise((resolve) => to.write(text, resolve))
  }
}
