/** What the files of a working directory contribute to the identity of a run. */
import { readFile, rm } from 'node:fs/promises'
import { pathIn } from '../../../files/archive/byte-names.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import type { PackOptions } from '../../../files/archive/pack.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { type Program, unusedFiles } from './unused-files.ts'

const { maxEntries } = ARCHIVE_LIMITS
/** Larger files are data. */
const MAX_PROGRAM_BYTES = 64 * 2 ** 20
const PIECES = /\.pieces\b|\bimport\b.{0,200}\bpieces\b|\bpieces\(/
const NUMBER = /\.number\b|['"]number['"]/

/**
 * The digest of the files that a program can use.
 * @param archive the digest of all files, packed with `options`
 */
export async function digestOfCode(
  program: Omit<Program, 'entries'>,
  archive: string,
  options: PackOptions
): Promise<string> {
  const { dir } = program
  if (dir === '') return archive
  const { without = [] } = options
  const { entries } = await selectEntries(dir, { maxEntries, without })
  const unused = await unusedFiles({ ...program, entries })
  if (unused.length === 0) return archive
  const { packDirectory } = await import('../../../files/archive/pack.ts')
  const { file, sha256 } = await packDirectory(dir, { ...options, without: [...without, ...unused] })
  if (sha256 !== archive) await rm(file)
  return sha256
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
