/**
 * A long log loses its middle. Its offsets still count every byte, and a reader gets a gap line in place of the bytes
 * that are gone. Peers and clients read the line's numbers, so its wording is part of the wire format.
 */

/** A log keeps at least this much of its beginning and of its end. */
export const LOG_HEAD_BYTES = 16 * 2 ** 20
export const LOG_TAIL_BYTES = 48 * 2 ** 20
export const WHOLE_LOG_BYTES = LOG_HEAD_BYTES + LOG_TAIL_BYTES
/** How much is dropped at a time. */
export const LOG_STEP_BYTES = 8 * 2 ** 20

/** The API's response to a request for a log's last lines gives their offset in this header. */
export const LOG_OFFSET_HEADER = 'swarm-log-offset'

export const GAP_PATTERN = /\[swarm: (\d{1,15}) bytes of this log are missing after byte (\d{1,15})\]/
export const MISSING_END_LINE = '[swarm: the end of this log could not be downloaded]'
export const MAX_GAP_LINE_BYTES = 100
const GAP_LINES = new RegExp(`\n${GAP_PATTERN.source}\n`, 'g')

export function gapLine(from: number, to: number): string {
  return `\n[swarm: ${to - from} bytes of this log are missing after byte ${from}]\n`
}

/** The bytes that a chunk at this offset stands for, if it is a gap line. Nodes send one as a chunk of its own. */
export function gapBytes(chunk: Uint8Array, offset: number): number | undefined {
  if (chunk.length > MAX_GAP_LINE_BYTES) return undefined
  const text = String.fromCharCode(...chunk)
  const bytes = Number(GAP_PATTERN.exec(text)?.[1] ?? 0)
  return bytes > 0 && text === gapLine(offset, offset + bytes) ? bytes : undefined
}

/** Tracks the offset at which a reader resumes, however HTTP splits the log. */
export class LogCursor {
  offset = 0
  /** Whether bytes of this log itself were skipped. */
  hasGap = false
  #recent = ''
  /** Gives one character for each byte. */
  readonly #decoder = new TextDecoder('latin1')

  advance(chunk: Uint8Array): void {
    const text = this.#recent + this.#decoder.decode(chunk)
    let start = this.offset - this.#recent.length
    for (const { 0: line, 1: bytes, 2: from, index } of text.matchAll(GAP_LINES)) {
      // A line that names another offset is about another log, such as a rank's.
      if (start + index !== Number(from)) continue
      this.hasGap = true
      start += Number(bytes) - line.length
    }
    this.offset = start + text.length
    this.#recent = text.slice(-MAX_GAP_LINE_BYTES)
  }
}
