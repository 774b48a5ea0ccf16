/** Lists and reads a project's code, for everything that searches it. */
import { readFileSync, statSync } from 'node:fs'
import { cachedScan } from '../../core/disk/scan-cache.ts'
import { searchableText } from '../../core/disk/text-file.ts'
import { ARCHIVE_LIMITS } from '../archive/limits.ts'

export const CODE_FILE = /\.(pyx?|ipynb|sh|bash|sbatch|slurm|ya?ml|toml|gin|jsonnet|mk|r|jl)$|(^|\/)makefile$/i

/** Larger files are assumed to be data or generated code. */
export const MAX_CODE_BYTES = 2 ** 20

/**
 * The code and configuration files that are uploaded with a directory, relative to it. Other files are not examined, so
 * data costs little.
 * @param without absolute paths that are not uploaded
 * @throws ArchiveError
 */
export async function listCode(dir: string, without: readonly string[] = []): Promise<string[]> {
  return await cachedScan(['code', dir, ...without], async () => {
    const { selectEntries } = await import('../archive/select.ts')
    const { maxEntries } = ARCHIVE_LIMITS
    const { entries } = await selectEntries(dir, { maxEntries, without, isListing: true, filePattern: CODE_FILE })
    return entries.filter(({ type }) => type === 'file').map(({ path }) => path)
  })
}

/** Returns '' unless the path is a readable file of at most `maxBytes`. */
export function readCode(path: string, maxBytes = MAX_CODE_BYTES): string {
  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    return stats?.isFile() === true && stats.size <= maxBytes ? searchableText(readFileSync(path)) : ''
  } catch {
    // Any word of a command may be tried as a path.
    return ''
  }
}
