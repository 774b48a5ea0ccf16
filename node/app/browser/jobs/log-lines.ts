/**
 * Line access to a log that may be very long. Text is stored in the chunks in which it arrived, and split into lines
 * only on demand, because creating a million strings costs too much time and memory.
 */

interface Chunk {
  /** Always ends with a newline. */
  text: string
  /** The index of the chunk's first line in the log. */
  firstLine: number
  /** The number of lines in the chunk. */
  lines: number
}

/** Small chunks of a growing log are merged up to this length. */
const MAX_CHUNK_CHARS = 64 * 1024
/** Longer lines are truncated. */
const MAX_LINE_CHARS = 4000

export class LogLines {
  #chunks: Chunk[] = []
  #count = 0
  /** The last line, until its newline arrives. */
  #partialLine = ''
  #splitCache: { chunk: Chunk; text: string; lines: string[] } | undefined

  get count(): number {
    return this.#count + (this.#partialLine === '' ? 0 : 1)
  }

  add(text: string): void {
    const all = this.#partialLine + text
    const end = all.lastIndexOf('\n') + 1
    this.#partialLine = all.slice(end)
    if (end === 0) return
    const added = all.slice(0, end)
    let lineCount = 0
    for (let at = added.indexOf('\n'); at >= 0; at = added.indexOf('\n', at + 1)) lineCount++
    const last = this.#chunks.at(-1)
    if (last !== undefined && last.text.length + added.length <= MAX_CHUNK_CHARS) {
      last.text += added
      last.lines += lineCount
    } else this.#chunks.push({ text: added, firstLine: this.#count, lines: lineCount })
    this.#count += lineCount
  }

  line(number: number): string {
    if (number >= this.#count) return visibleText(this.#partialLine)
    const chunk = this.#chunkOf(number)
    if (chunk === undefined) return ''
    if (this.#splitCache?.chunk !== chunk || this.#splitCache.text !== chunk.text)
      this.#splitCache = { chunk, text: chunk.text, lines: chunk.text.split('\n') }
    return visibleText(this.#splitCache.lines[number - chunk.firstLine] ?? '')
  }

  /**
   * Searches case-insensitively. Yields the matching line numbers one chunk at a time, so the caller can keep the UI
   * responsive.
   */
  *find(text: string, from = 0): Generator<number[]> {
    const needle = text.toLowerCase()
    for (const { text: chunk, firstLine, lines: lineCount } of this.#chunks) {
      if (firstLine + lineCount <= from) continue
      const found = chunk.toLowerCase().includes(needle)
        ? chunk.split('\n').flatMap((line, at) => (line.toLowerCase().includes(needle) ? [firstLine + at] : []))
        : []
      yield found.filter((number) => number >= from)
    }
    if (this.#partialLine.toLowerCase().includes(needle) && this.#count >= from) yield [this.#count]
  }

  #chunkOf(number: number): Chunk | undefined {
    let low = 0
    let high = this.#chunks.length - 1
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if ((this.#chunks[middle]?.firstLine ?? Infinity) <= number) low = middle
      else high = middle - 1
    }
    return this.#chunks[low]
  }
}

/**
 * Returns the visible text of a line. Progress bars redraw a line using carriage returns, so only the text after the
 * last one is kept.
 */
function visibleText(line: string): string {
  const text = line.endsWith('\r') ? line.slice(0, -1) : line
  return text.slice(text.lastIndexOf('\r') + 1).slice(0, MAX_LINE_CHARS)
}
