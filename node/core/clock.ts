/**
 * A node's monotonic and wall clocks, in whole milliseconds. Section 2 of protocol/README.md explains when to use
 * which.
 */
export interface Clock {
  /** Monotonic within a process. Its origin is arbitrary. */
  monoMs(): number
  /** Wall clock, which may jump. */
  wallMs(): number
}

/** The clocks of this machine. */
export const systemClock: Clock = {
  monoMs: () => Math.floor(performance.now()),
  wallMs: () => Date.now()
}
