/** Lists and reads a project's code, for everything that searches it. */
import { readFileSync, statSync } from 'node:fs'
import { join, relative } from 'node:path'
import { cachedScan } from '../../core/disk/scan-cache.ts'
import { searchableText } from '../../core/disk/text-file.ts'
import { git } from '../archive/git-repository.ts'
import { ARCHIVE_LIMITS } from '../archive/limits.ts'

const CODE_FILE = /\.(pyx?|ipynb|sh|bash|sbatch|slurm|ya?ml|toml|gin|jsonnet|mk|r|jl)$|(^|\/)makefile$/i

/** Larger files are assumed to be data or generated code. */
export const MAX_CODE_BYTES = 2 ** 20

/**
 * The files that are uploaded with a directory, relative to it.
 * @param without absolute paths that are not uploaded
 * @param filePattern other files are not examined
 * @throws ArchiveError
 */
export async function listFiles(dir: string, without: readonly string[], filePattern?: RegExp): Promise<string[]> {
  return await cachedScan(['files', String(filePattern), dir, ...without], async () => {
    const { selectEntries } = await import('../archive/select.ts')
    const { maxEntries } = ARCHIVE_LIMITS
    const { entries } = await selectEntries(dir, { maxEntries, without, isListing: true, filePattern })
    return entries.filter(({ type }) => type === 'file').map(({ path }) => path)
  })
}

/** Lists only code and configuration, so data costs little. */
export async function listCode(dir: string, without: readonly string[] = []): Promise<string[]> {
  return await listFiles(dir, without, CODE_FILE)
}

/**
 * The code of the working directory and of the repository around it, relative to `root`. Git lists the repository,
 * which may be huge and may never be uploaded, because it is ten times as fast.
 */
export async function listRepositoryCode(dir: string, root: string): Promise<string[]> {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
  const around = root === dir ? '' : await git(root, args).then(String, () => '')
  // The repository may ignore the working directory.
  const own = (await listCode(dir)).map((path) => relative(root, join(dir, path)))
  return [...new Set([...own, ...around.split('\0').filter((path) => CODE_FILE.test(path))])]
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
