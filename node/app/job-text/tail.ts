/** Keeps only the last lines of what is printed, for `swarm logs --tail`. */
import type { Sink } from '../terminal/output.ts'

const NEWLINE = 0x0a

export class Tail {
  /** Holds its output back until `release`, and then passes it on. */
  readonly sink: Sink
  readonly #out: Sink
  readonly #count: number
  /** The last one may lack its line break. */
  #lines: Buffer[][] = []
  #isReleased = false

  constructor(out: Sink, count: number) {
    this.#out = out
    this.#count = count
    this.sink = { ...out, write: (data) => this.#write(data), line: (text = '') => this.#write(`${text}\n`) }
  }

  release(): void {
    this.#isReleased = true
    this.#trim()
    for (const parts of this.#lines.splice(0)) this.#out.write(Buffer.concat(parts))
  }

  #write(data: string | Uint8Array): void {
    if (this.#isReleased) return this.#out.write(data)
    for (let rest = Buffer.from(data); rest.length > 0; ) {
      const length = rest.indexOf(NEWLINE) + 1 || rest.length
      const last = this.#lines.at(-1)
      if (last === undefined || last.at(-1)?.at(-1) === NEWLINE) this.#lines.push([rest.subarray(0, length)])
      else last.push(rest.subarray(0, length))
      rest = rest.subarray(length)
    }
    // Trimming after every line would copy the list each time.
    if (this.#lines.length > 2 * this.#count) this.#trim()
  }

  #trim(): void {
    this.#lines = this.#lines.slice(Math.max(0, this.#lines.length - this.#count))
  }
}
