/**
 * Detects symlinks and special files that a confined node may have planted where commands running as root expect
 * regular files.
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { errorsWith } from '../../../protocol/errors.ts'

class PlantedError extends errorsWith('PlantedError', 'ERR_DATA_DIR_LINK') {}

/** The subdirectories whose files are opened by name. Others hold job files, which may legitimately be symlinks. */
const PLAIN_FOLDERS = ['last-good', 'store', 'restoring']

function findSpecialFiles(folder: string, subdirsToCheck: readonly string[]): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (entry.isDirectory()) return subdirsToCheck.includes(entry.name) ? findSpecialFiles(path, []) : []
    return entry.isFile() || entry.isSocket() ? [] : [path]
  })
}

/**
 * Throws if the data directory contains a symlink or special file. A running node can still plant one after this check,
 * but `app/command/no-links.ts` makes that harmless.
 * @throws PlantedError
 */
export function refuseSpecialFiles(dataDir: string): void {
  const paths = findSpecialFiles(dataDir, PLAIN_FOLDERS).map((path) => path.replaceAll(/[^\p{L}\p{N} ./@_-]/gu, '?'))
  if (paths.length === 0) return
  throw new PlantedError(
    `the data directory of a confined node must not contain links or special files: remove ${paths.slice(0, 20).join(', ')}. A bind mount can replace a link; if you did not make them, the node may be compromised`
  )
}
