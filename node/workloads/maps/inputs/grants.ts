/** A pattern skips what is hidden from a confined node, and a hidden file would be taken for a word. */
import { glob } from 'node:fs/promises'
import { resolve } from 'node:path'
import { checkGranted, GrantError } from '../../../core/disk/granted.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import { PATTERN, SLASH_OUTSIDE_BRACES } from './patterns.ts'

const LEAVES_BASE = /[*?[{](?:.*[/,{])?\.\.[/,}]|^\{(?:[^}]*,)?\//

/** The path before the first wildcard. */
export function baseOf(word: string, from: string): string {
  return resolve(from, word.replace(/[^/]*[*?[{].*/s, ''))
}

/** @throws GrantError */
export async function checkPatternGranted(word: string, from: string): Promise<void> {
  if (!isConfined()) return
  if (LEAVES_BASE.test(word))
    throw new GrantError(`a confined node cannot tell which directories '${word}' needs: use one pattern for each`)
  checkGranted(baseOf(word, from))
  const parts = word.split(SLASH_OUTSIDE_BRACES)
  for (const [at, part] of parts.entries()) {
    const start = parts.slice(0, at + 1).join('/')
    // `**` follows no links.
    if (part === '**' || !PATTERN.test(start)) continue
    for await (const entry of glob(start, { cwd: from, withFileTypes: true })) {
      if (!entry.isSymbolicLink()) continue
      const link = resolve(from, entry.parentPath, entry.name)
      checkGranted(link)
      await checkPatternGranted(parts.slice(at + 1).join('/'), link)
    }
  }
}
