/**
 * Computes a digest of a program's code. It is part of a run's identity (`identity.ts`), which decides whether earlier
 * results can be reused.
 */
import { readFile } from 'node:fs/promises'
import { dirname, relative } from 'node:path'
import { pathIn } from '../../../files/archive/byte-names.ts'
import type { Substitutes } from '../../../files/archive/content-digest.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { selectEntries, type SelectOptions } from '../../../files/archive/select.ts'
import { type Program, unusedFiles } from './unused-files.ts'
import { type Repository, uploadRoot } from '../../../files/archive/upload-root.ts'

const { maxEntries } = ARCHIVE_LIMITS
/** Larger files are assumed to be data, and are not scanned. */
const MAX_PROGRAM_BYTES = 64 * 2 ** 20
const MAX_NAMES = 5
const USES_PIECES_PATTERN = /\.pieces\b|\bimport\b.{0,200}\bpieces\b|\bpieces\(/
const USES_NUMBER_PATTERN = /\.number\b|['"]number['"]/

/**
 * The digest of the files that a program can use, ignoring their modification times.
 * @param archive the packed working directory
 * @param excludedPaths the absolute paths that were excluded from the archive
 */
export async function digestOfCode(
  program: Omit<Program, 'entries'> & { repository?: Repository | undefined },
  archive: string,
  excludedPaths: readonly string[],
  included?: SelectOptions['included'],
  substitutes?: Substitutes
): Promise<string> {
  const { repository } = program
  const dir = uploadRoot(program.dir, program)
  const { digestOfContent } = await import('../../../files/archive/content-digest.ts')
  if (dir === '') return await digestOfContent(archive, undefined, substitutes)
  const { entries } = await selectEntries(dir, { maxEntries, without: excludedPaths, repository, included })
  const unused = new Set(
    (await unusedFiles({ ...program, dir, entries, subdir: repository?.subdir })).map((path) => relative(dir, path))
  )
  // A directory is listed before its entries, so one pass marks everything inside an unused directory.
  for (const { path } of entries) if (unused.has(dirname(path))) unused.add(path)
  return await digestOfContent(archive, unused, substitutes)
}

/** The paths that differ between the archive of a reused run and that of this one. */
export async function changesBetween(previousArchive: string, currentArchive: string): Promise<string[]> {
  if (previousArchive === currentArchive) return []
  const { changedFiles } = await import('../../../files/archive/content-digest.ts')
  return await changedFiles(previousArchive, currentArchive)
}

/**
 * Warns about edited files that did not trigger a re-run, because `unusedFiles` cannot detect every way to load a file.
 * @param changed the result of `changesBetween`
 * @param commands commands whose scripts are known to be separate programs, and so need no warning
 * @param resetCommand the command that forces a complete re-run
 */
export function reuseWarnings(
  workLabel: string,
  changed: readonly string[],
  commands: ReadonlyArray<readonly string[]>,
  resetCommand: string
): string[] {
  const paths = changed.filter((path) => path.endsWith('.py') && !commands.some((command) => command.includes(path)))
  if (paths.length === 0) return []
  const overflowText = paths.length > MAX_NAMES ? ` and ${paths.length - MAX_NAMES} more` : ''
  return [
    `${workLabel} is not repeated for changes in Python files that it neither imports nor names: ${paths.slice(0, MAX_NAMES).join(', ')}${overflowText}. If it does use them, first run: ${resetCommand}`
  ]
}

/** Whether a program may read the number of its piece. Its result then depends on the piece's position among the inputs. */
export async function readsPieceNumber(
  command: readonly string[],
  dirs: readonly string[],
  excludedPaths: readonly string[],
  included?: SelectOptions['included']
): Promise<boolean> {
  const readsNumber = (text: string): boolean =>
    /\bSWARM_PIECE\b/.test(text) || (USES_PIECES_PATTERN.test(text) && USES_NUMBER_PATTERN.test(text))
  let code = command.join('\n')
  for (const dir of dirs.filter((one) => one !== ''))
    for (const { type, path, sizeBytes } of (
      await selectEntries(dir, {
        maxEntries,
        without: excludedPaths,
        isOwn: false,
        isListing: true,
        ...(dir === dirs[0] && included && { included })
      })
    ).entries) {
      if (type !== 'file' || sizeBytes > MAX_PROGRAM_BYTES) continue
      const text = await readFile(pathIn(dir, path), 'latin1')
      if (readsNumber(text)) return true
      // One module may iterate over the pieces while another reads their numbers.
      if (path.endsWith('.py')) code += ` ${USES_PIECES_PATTERN.exec(text)?.[0]} ${USES_NUMBER_PATTERN.exec(text)?.[0]}`
    }
  return readsNumber(code)
}
