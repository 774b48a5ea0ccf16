/**
 * Checks that a confined node has been granted the directories that an input pattern needs. Otherwise the pattern would
 * silently skip them, and an inaccessible file would be treated as a plain string input.
 */
import { glob } from 'node:fs/promises'
import { resolve } from 'node:path'
import { checkGranted, GrantError } from '../../../core/disk/granted.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { GLOB_CHARS, SLASH_OUTSIDE_BRACES } from './patterns.ts'

const ESCAPES_BASE_DIR = /[*?[{](?:.*[/,{])?\.\.[/,}]|^\{(?:[^}]*,)?\//

/** The path before the first wildcard. */
export function baseOf(pattern: string, baseDir: string): string {
  return resolve(baseDir, pattern.replace(/[^/]*[*?[{].*/s, ''))
}

/** @throws GrantError */
export async function checkPatternGranted(pattern: string, baseDir: string): Promise<void> {
  if (!isConfined()) return
  if (ESCAPES_BASE_DIR.test(pattern))
    throw new GrantError(`a confined node cannot tell which directories '${pattern}' needs: use one pattern for each`)
  checkGranted(baseOf(pattern, baseDir))
  const parts = pattern.split(SLASH_OUTSIDE_BRACES)
  for (const [index, part] of parts.entries()) {
    const prefix = parts.slice(0, index + 1).join('/')
    // `**` does not follow symlinks.
    if (part === '**' || !GLOB_CHARS.test(prefix)) continue
    for await (const entry of glob(prefix, { cwd: baseDir, withFileTypes: true })) {
      if (!entry.isSymbolicLink()) continue
      const link = resolve(baseDir, entry.parentPath, entry.name)
      checkGranted(link)
      await checkPatternGranted(parts.slice(index + 1).join('/'), link)
    }
  }
}
