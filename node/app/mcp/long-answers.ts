/** Paginates responses that are too long for a client. The `more` tool returns the next page. */
import { UsageError } from '../command/errors.ts'

/** Claude Code rejects responses over 25,000 tokens, and a token is at least one byte. */
export const MAX_ANSWER_BYTES = 20_000
/** Leaves room for the line that names the next part. */
const PART_BYTES = MAX_ANSWER_BYTES - 200
/** Longer lines are wrapped. A character has up to four bytes. */
const LINE = /[^]{1,4500}/gu
const MAX_KEPT = 16

export class LongAnswers {
  /** The lines that have not been sent yet, by their cursor. */
  readonly #rests = new Map<string, readonly string[]>()
  #count = 0

  /** The text, or its first part. */
  first(text: string): string {
    return Buffer.byteLength(text) <= MAX_ANSWER_BYTES ? text : this.#part(text.split('\n').flatMap(wrapped))
  }

  /** @throws UsageError */
  next(cursor: string): string {
    const rest = this.#rests.get(cursor)
    if (rest === undefined) throw new UsageError('this cursor is unknown or has expired', 'call the first tool again')
    return this.#part(rest)
  }

  #part(lines: readonly string[]): string {
    const count = fittingLines(lines, PART_BYTES)
    if (count === lines.length) return lines.join('\n')
    const cursor = `part-${++this.#count}`
    this.#rests.set(cursor, lines.slice(count))
    this.#rests.delete(`part-${this.#count - MAX_KEPT}`)
    const next = `this answer is incomplete; next: call more with cursor ${cursor} for the other ${lines.length - count} lines`
    return [...lines.slice(0, count), next].join('\n')
  }
}

/** How many of the first lines fit into this many bytes. */
export function fittingLines(lines: readonly string[], maxBytes: number): number {
  let bytes = 0
  const over = lines.findIndex((line) => (bytes += Buffer.byteLength(line) + 1) > maxBytes)
  return over === -1 ? lines.length : over
}

/** Repeats the `| ` prefix on wrapped program output, so that it cannot be mistaken for Swarm's own text. */
function wrapped(line: string): string[] {
  const [first = '', ...rest] = line.match(LINE) ?? []
  return [first, ...rest.map((piece) => (line.startsWith('| ') ? `| ${piece}` : piece))]
}
