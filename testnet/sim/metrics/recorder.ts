/**
 * The interface through which simulator components record metrics, using the names in `METRICS` (metrics.ts). Outside
 * the measured phase, only `series` has an effect.
 */
export interface Recorder {
  /** Adds to a counter. */
  count(name: string, amount?: number): void
  /** Adds a value to a distribution, for example the latency of one look-up. */
  sample(name: string, value: number): void
  /** Adds the current value of a series, for example the number of online nodes. */
  series(name: string, value: number): void
}
