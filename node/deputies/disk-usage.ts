/** Measures what a deputy stores. */
import { MINUTE_MS } from '../core/text/duration.ts'
import { runUnchecked } from '../machine/privileged/host/command.ts'

const TIMEOUT_MS = 5 * MINUTE_MS

/** `du` follows no links, and counts a file with several names once. @throws Error if it prints no total in time */
export async function diskUsage(folder: string, signal = AbortSignal.timeout(TIMEOUT_MS)): Promise<number> {
  // It also fails for a file that is deleted meanwhile, so only its output counts.
  const { stdout } = await runUnchecked(['du', '-skx', '--', folder], '', signal)
  const kib = /^\d+/.exec(stdout)?.[0]
  if (kib === undefined) throw new Error(`the size of ${folder} cannot be measured`)
  return Number(kib) * 1024
}
