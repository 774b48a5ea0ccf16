/** Measures what a deputy stores. */
import { runUnchecked } from '../machine/privileged/host/command.ts'

/** `du` follows no links, and counts a file with several names once. @throws Error if it prints no total */
export async function diskUsage(folder: string): Promise<number> {
  // It also fails for a file that is deleted meanwhile, so only its output counts.
  const { stdout } = await runUnchecked(['du', '-skx', '--', folder])
  const kib = /^\d+/.exec(stdout)?.[0]
  if (kib === undefined) throw new Error(`the size of ${folder} cannot be measured`)
  return Number(kib) * 1024
}
