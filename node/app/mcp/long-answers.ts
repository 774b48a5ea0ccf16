/** Paginates responses that are too long for a client. The `more` tool returns the next page. */
import { UsageError } from '../command/errors.ts'

/** Claude Code rejects responses over 25,000 tokens, and a token is at least one byte. */
export const MAX_TOOL_RESPONSE_BYTES = 20_000
/** Leaves space for the line that gives the next page's cursor. */
const PAGE_BYTES = MAX_TOOL_RESPONSE_BYTES - 200
/** Longer lines are wrapped. A character has up to four bytes. */
const LINE_CHUNK = /[^]{1,4500}/gu
const MAX_CURSORS = 16

export class ResponsePager {
  /** The lines that have not been sent yet, keyed by cursor. */
  readonly #pendingLines = new Map<string, readonly string[]>()
  #count = 0

  /** Returns the whole text if it fits, or else its first page. */
  first(text: string): string {
    return Buffer.byteLength(text) <= MAX_TOOL_RESPONSE_BYTES ? text : this.#page(text.split('\n').flatMap(wrapLine))
  }

  /** Returns the page at a cursor. @throws UsageError */
  next(cursor: string): string {
    const rest = this.#pendingLines.get(cursor)
    if (rest === undefined) throw new UsageError('this cursor is unknown or has expired', 'call the first tool again')
    return this.#page(rest)
  }

  #page(lines: readonly string[]): string {
    const count = fittingLines(lines, PAGE_BYTES)
    if (count === lines.length) return lines.join('\n')
    const cursor = `part-${++this.#count}`
    this.#pendingLines.set(cursor, lines.slice(count))
    this.#pendingLines.delete(`part-${this.#count - MAX_CURSORS}`)
    const next = `this answer is incomplete; next: call more with cursor ${cursor} for the other ${lines.length - count} lines`
    return [...lines.slice(0, count), next].join('\n')
  }
}

/** How many of the first lines fit into this many bytes. */
export function fittingLines(lines: readonly string[], maxBytes: number): number {
  let bytes = 0
  const overflowIndex = lines.findIndex((line) => (bytes += Buffer.byteLength(line) + 1) > maxBytes)
  return overflowIndex === -1 ? lines.length : overflowIndex
}

/** Repeats the `| ` prefix on wrapped program output, so that it cannot be mistaken for Swarm's own text. */
function wrapLine(line: string): string[] {
  const [first = '', ...rest] = line.match(LINE_CHUNK) ?? []
  return [first, ...rest.map((piece) => (line.startsWith('| ') ? `| ${piece}` : piece))]
}
