/**
 * Measures steal time: CPU time that the host of a virtual machine did not give it. Measurements from busy moments of the
 * host mean little.
 */
import { existsSync, readFileSync } from 'node:fs'
import { cpus } from 'node:os'

const FILE = '/proc/stat'
/** Column of the first line, which has the sums over all processors in hundredths of a second (see proc_stat(5)). */
const STEAL_COLUMN = 8
const TICK_MS = 10

function stolenMs(): number {
  if (!existsSync(FILE)) return 0
  const [line = ''] = readFileSync(FILE, 'utf8').split('\n', 1)
  return Number(line.split(/\s+/)[STEAL_COLUMN] ?? 0) * TICK_MS
}

/** Counts steal time from its construction on. */
export class StealTime {
  readonly #sinceMs = performance.now()
  readonly #stolenMs = stolenMs()

  /** The part of all processors' time that was stolen, from 0 to 1. It is 0 if there is no such host. */
  share(): number {
    return (stolenMs() - this.#stolenMs) / (performance.now() - this.#sinceMs) / cpus().length
  }
}
