/**
 * The lines of a log that may be very long. Text stays in the pieces in which it came, and is cut into lines only where somebody
 * looks: a million strings would take long to make, and much memory.
 */

interface Piece {
  /** Ends with the end of a line. */
  text: string
  /** The number of its first line. */
  first: number
  lines: number
}

/** Small pieces of a log that grows are joined up to this length. */
const PIECE_CHARS = 64 * 1024
/** More of a line is not shown. */
const LINE_CHARS = 4000

export class LogLines {
  #pieces: Piece[] = []
  #count = 0
  /** The last line, as long as it has no end. */
  #rest = ''
  #cut: { piece: Piece; text: string; lines: string[] } | undefined

  get count(): number {
    return this.#count + (this.#rest === '' ? 0 : 1)
  }

  add(text: string): void {
    const all = this.#rest + text
    const end = all.lastIndexOf('\n') + 1
    this.#rest = all.slice(end)
    if (end === 0) return
    const added = all.slice(0, end)
    let lines = 0
    for (let at = added.indexOf('\n'); at >= 0; at = added.indexOf('\n', at + 1)) lines++
    const last = this.#pieces.at(-1)
    if (last !== undefined && last.text.length + added.length <= PIECE_CHARS) {
      last.text += added
      last.lines += lines
    } else this.#pieces.push({ text: added, first: this.#count, lines })
    this.#count += lines
  }

  line(number: number): string {
    if (number >= this.#count) return shown(this.#rest)
    const piece = this.#pieceOf(number)
    if (piece === undefined) return ''
    if (this.#cut?.piece !== piece || this.#cut.text !== piece.text)
      this.#cut = { piece, text: piece.text, lines: piece.text.split('\n') }
    return shown(this.#cut.lines[number - piece.first] ?? '')
  }

  /** The numbers of lines with this text, in upper or lower case, piece by piece, so that the page can do other things between. */
  *find(text: string, from = 0): Generator<number[]> {
    const wanted = text.toLowerCase()
    for (const { text: piece, first, lines } of this.#pieces) {
      if (first + lines <= from) continue
      const found = piece.toLowerCase().includes(wanted)
        ? piece.split('\n').flatMap((line, at) => (line.toLowerCase().includes(wanted) ? [first + at] : []))
        : []
      yield found.filter((number) => number >= from)
    }
    if (this.#rest.toLowerCase().includes(wanted) && this.#count >= from) yield [this.#count]
  }

  #pieceOf(number: number): Piece | undefined {
    let low = 0
    let high = this.#pieces.length - 1
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if ((this.#pieces[middle]?.first ?? Infinity) <= number) low = middle
      else high = middle - 1
    }
    return this.#pieces[low]
  }
}

/** Progress bars write one line again and again, with a carriage return between. */
function shown(line: string): string {
  const text = line.endsWith('\r') ? line.slice(0, -1) : line
  return text.slice(text.lastIndexOf('\r') + 1).slice(0, LINE_CHARS)
}
