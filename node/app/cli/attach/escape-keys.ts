/**
 * Detects `~.` at the start of a line, which disconnects a session, as in `ssh`. All other keys, including Ctrl+C, go
 * to the job, so this is the only way out of an unresponsive job.
 */
const NEW_LINE = new Set([0x0d, 0x0a])
const TILDE = 0x7e
const DOT = 0x2e

export class EscapeKeys {
  #disconnect: () => void
  #state: 'line start' | 'tilde' | 'elsewhere' = 'line start'

  constructor(disconnect: () => void) {
    this.#disconnect = disconnect
  }

  /** Returns the bytes to forward to the job. A tilde at the start of a line is held until the next key. */
  filter(input: Buffer): Buffer {
    const forwarded: number[] = []
    for (const key of input) {
      if (this.#state === 'tilde') {
        if (key === DOT) {
          this.#disconnect()
          return Buffer.alloc(0)
        }
        // `~~` sends a single tilde.
        if (key !== TILDE) forwarded.push(TILDE)
      } else if (this.#state === 'line start' && key === TILDE) {
        this.#state = 'tilde'
        continue
      }
      forwarded.push(key)
      this.#state = NEW_LINE.has(key) ? 'line start' : 'elsewhere'
    }
    return Buffer.from(forwarded)
  }
}
