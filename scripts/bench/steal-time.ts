/**
 * Measures steal time: CPU time that the hypervisor withheld from this virtual machine. Measurements taken while the
 * host is busy are unreliable.
 */
import { existsSync, readFileSync } from 'node:fs'
import { cpus } from 'node:os'

const FILE = '/proc/stat'
/** The steal column in the first line, which sums all CPUs in hundredths of a second (see proc_stat(5)). */
const STEAL_COLUMN = 8
const TICK_MS = 10

function stolenMs(): number {
  if (!existsSync(FILE)) return 0
  const [line = ''] = readFileSync(FILE, 'utf8').split('\n', 1)
  return Number(line.split(/\s+/)[STEAL_COLUMN] ?? 0) * TICK_MS
}

/** Counts steal time since it was constructed. */
export class StealTime {
  readonly #sinceMs = performance.now()
  readonly #stolenMs = stolenMs()

  /** The fraction of all CPU time that was stolen, from 0 to 1. It is 0 outside a virtual machine. */
  share(): number {
    return (stolenMs() - this.#stolenMs) / (performance.now() - this.#sinceMs) / cpus().length
  }
}
