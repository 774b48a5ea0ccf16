/**
 * The frames between `swarm job exec` and `_swarm_attach/shell.py` in the job's sandbox: a type letter, a 4-byte
 * length, and the content. The nodes in between only forward the bytes.
 */

/** Frame types that `swarm job exec` sends. The first frame is always `start`. */
export const SentFrameType = {
  /** JSON with `argv`, `variables` and, for a terminal, `size`: its rows and columns. */
  start: 's',
  input: 'i',
  inputEnd: 'z',
  /** JSON with the rows and columns of the terminal. */
  size: 'w',
  /** The number of a signal. */
  signal: 'k'
} as const
type Sent = (typeof SentFrameType)[keyof typeof SentFrameType]

/** Frame types that `swarm job exec` receives. The last frame is always `exit`. */
export const ReceivedFrameType = {
  output: 'o',
  errors: 'e',
  /** The exit code, or the negative number of the signal that ended the program. */
  exit: 'x'
} as const

const HEADER_BYTES = 5

export function frame(letter: Sent, content: Uint8Array | string = ''): Buffer {
  const bytes = Buffer.from(content)
  const header = Buffer.alloc(HEADER_BYTES)
  header.write(letter, 'latin1')
  header.writeUInt32BE(bytes.length, 1)
  return Buffer.concat([header, bytes])
}

/**
 * Parses frames from received bytes. Content is passed on as it arrives, except that `exit` frames are buffered until
 * complete.
 */
export class FrameReader {
  #onFrame: (letter: string, content: Buffer) => void
  #header = Buffer.alloc(0)
  #letter = ''
  #remainingBytes = 0
  #exitChunks: Buffer[] = []

  constructor(onFrame: (letter: string, content: Buffer) => void) {
    this.#onFrame = onFrame
  }

  push(bytes: Buffer): void {
    let rest = bytes
    while (rest.length > 0) {
      if (this.#remainingBytes === 0) {
        const taken = rest.subarray(0, HEADER_BYTES - this.#header.length)
        this.#header = Buffer.concat([this.#header, taken])
        rest = rest.subarray(taken.length)
        if (this.#header.length < HEADER_BYTES) return
        this.#letter = this.#header.toString('latin1', 0, 1)
        this.#remainingBytes = this.#header.readUInt32BE(1)
        this.#header = Buffer.alloc(0)
      }
      const content = rest.subarray(0, this.#remainingBytes)
      this.#remainingBytes -= content.length
      rest = rest.subarray(content.length)
      this.#onContent(content)
    }
  }

  #onContent(content: Buffer): void {
    if (this.#letter !== ReceivedFrameType.exit) return this.#onFrame(this.#letter, content)
    this.#exitChunks.push(content)
    if (this.#remainingBytes > 0) return
    this.#onFrame(this.#letter, Buffer.concat(this.#exitChunks))
    this.#exitChunks = []
  }
}
