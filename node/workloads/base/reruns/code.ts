/** What the files of a working directory contribute to the identity of a run. */
import { readFile } from 'node:fs/promises'
import { dirname, relative } from 'node:path'
import { pathIn } from '../../../files/archive/byte-names.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { type Program, unusedFiles } from './unused-files.ts'

const { maxEntries } = ARCHIVE_LIMITS
/** Larger files are data. */
const MAX_PROGRAM_BYTES = 64 * 2 ** 20
const MAX_NAMES = 5
const PIECES = /\.pieces\b|\bimport\b.{0,200}\bpieces\b|\bpieces\(/
const NUMBER = /\.number\b|['"]number['"]/

/**
 * The digest of the files that a program can use, without their modification times.
 * @param archive all files, packed `without` these absolute paths
 */
export async function digestOfCode(
  program: Omit<Program, 'entries'>,
  archive: string,
  without: readonly string[]
): Promise<string> {
  const { dir } = program
  const { digestOfContent } = await import('../../../files/archive/content-digest.ts')
  if (dir === '') return await digestOfContent(archive)
  const { entries } = await selectEntries(dir, { maxEntries, without })
  const unused = new Set((await unusedFiles({ ...program, entries })).map((path) => relative(dir, path)))
  // A folder comes before its entries, which are unused with it.
  for (const { path } of entries) if (unused.has(dirname(path))) unused.add(path)
  return await digestOfContent(archive, unused)
}

/** The paths that differ between the archive of a reused run and that of this one. */
export async function changesBetween(before: string, after: string): Promise<string[]> {
  if (before === after) return []
  const { changedFiles } = await import('../../../files/archive/content-digest.ts')
  return await changedFiles(before, after)
}

/**
 * `unusedFiles` cannot see every way to load a file, so the user is told which edits did not repeat the work.
 * @param changed see `changesBetween`
 * @param commands the scripts of these are known to be programs of their own
 * @param removal the command that makes all work run again
 */
export function reuseWarnings(
  work: string,
  changed: readonly string[],
  commands: ReadonlyArray<readonly string[]>,
  removal: string
): string[] {
  const paths = changed.filter((path) => path.endsWith('.py') && !commands.some((command) => command.includes(path)))
  if (paths.length === 0) return []
  const more = paths.length > MAX_NAMES ? ` and ${paths.length - MAX_NAMES} more` : ''
  return [
    `${work} is not repeated for changes in Python files that it neither imports nor names: ${paths.slice(0, MAX_NAMES).join(', ')}${more}. If it does use them, first run: ${removal}`
  ]
}

/** Whether a program may read the number of its piece. Its result then depends on the piece's position among the inputs. */
export async function readsPieceNumber(
  command: readonly string[],
  dirs: readonly string[],
  without: readonly string[]
): Promise<boolean> {
  const reads = (text: string): boolean => /\bSWARM_PIECE\b/.test(text) || (PIECES.test(text) && NUMBER.test(text))
  let code = command.join('\n')
  for (const dir of dirs.filter((one) => one !== ''))
    for (const { type, path, sizeBytes } of (await selectEntries(dir, { maxEntries, without, isOwn: false })).entries) {
      if (type !== 'file' || sizeBytes > MAX_PROGRAM_BYTES) continue
      const text = await readFile(pathIn(dir, path), 'latin1')
      if (reads(text)) return true
      // One module can take the pieces, and another one read their numbers.
      if (path.endsWith('.py')) code += ` ${PIECES.exec(text)?.[0]} ${NUMBER.exec(text)?.[0]}`
    }
  return reads(code)
}
