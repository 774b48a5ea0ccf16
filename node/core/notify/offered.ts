/** Remembers whether this machine was offered, so that a start without its GPUs or its sandbox causes a notification. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Called at each start.
 * @param missing what keeps the machine from being offered
 * @returns why it is no longer offered. Undefined if it is, if its user does not want it, or if it never was
 */
export function noLongerOffered(
  { dataDir, offer }: { dataDir: string; offer: boolean },
  missing: readonly string[]
): string | undefined {
  const mark = join(dataDir, 'offered')
  try {
    if (!offer) rmSync(mark, { force: true })
    else if (missing.length === 0) writeFileSync(mark, '')
  } catch {
    // On a full disk, the next start may not know that the machine was offered.
  }
  return offer && missing.length > 0 && existsSync(mark) ? missing.join('; ') : undefined
}
