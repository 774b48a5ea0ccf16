/**
 * Remembers whether this machine was offered as a provider, so that a start without its GPUs or its sandbox causes a
 * notification.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Called at each start.
 * @param missing the problems that keep the machine from being offered
 * @returns why it is no longer offered. Undefined if it still is, if offering is disabled, or if it never was offered
 */
export function noLongerOffered(
  { dataDir, offer }: { dataDir: string; offer: boolean },
  missing: readonly string[]
): string | undefined {
  const markerFile = join(dataDir, 'offered')
  try {
    if (!offer) rmSync(markerFile, { force: true })
    else if (missing.length === 0) writeFileSync(markerFile, '')
  } catch {
    // On a full disk, the next start may not know that the machine was offered.
  }
  return offer && missing.length > 0 && existsSync(markerFile) ? missing.join('; ') : undefined
}
