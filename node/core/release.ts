/**
 * Which releases work together. The newer side decides, for peers, running nodes and hosts alike. A change that would
 * need a second code path for other nodes raises `oldestRelease` in package.json instead.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './installation.ts'

/** The oldest release that works with the Swarm in this directory. `swarm update` asks that of the next version. */
export function oldestReleaseIn(root: string): string {
  return (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { oldestRelease: string }).oldestRelease
}

export const OLDEST_RELEASE: string = oldestReleaseIn(ROOT)

/** Compares the three numbers only, so `0.9.0-dev` is as new as `0.9.0`. Other text is older than nothing. */
export function isOlderVersion(version: string, other: string): boolean {
  const [numbers, otherNumbers] = [version, other].map((text) => /^\d+\.\d+\.\d+/.exec(text)?.[0])
  return (
    numbers !== undefined &&
    otherNumbers !== undefined &&
    // Loading the collator would delay every command.
    numbers !== otherNumbers &&
    numbers.localeCompare(otherNumbers, 'en', { numeric: true }) < 0
  )
}

export function isOutdatedVersion(version: string): boolean {
  return isOlderVersion(version, OLDEST_RELEASE)
}
