/** What the files of a working directory contribute to the identity of a run. */
import { readFile, rm } from 'node:fs/promises'
import { pathIn } from '../../../files/archive/byte-names.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import type { PackedArchive, PackOptions } from '../../../files/archive/pack.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { type Program, unusedFiles } from './unused-files.ts'

const { maxEntries } = ARCHIVE_LIMITS
/** Larger files are data. */
const MAX_PROGRAM_BYTES = 64 * 2 ** 20
const PIECES = /\.pieces\b|\bimport\b.{0,200}\bpieces\b|\bpieces\(/
const NUMBER = /\.number\b|['"]number['"]/

/**
 * The digest of the files that a program can use, without their modification times.
 * @param archive all files, packed with `options`
 */
export async function digestOfCode(
  program: Omit<Program, 'entries'>,
  archive: Pick<PackedArchive, 'file' | 'sha256'>,
  options: PackOptions
): Promise<string> {
  const { dir } = program
  const { digestOfContent } = await import('../../../files/archive/content-digest.ts')
  if (dir === '') return await digestOfContent(archive.file)
  const { without = [] } = options
  const { entries } = await selectEntries(dir, { maxEntries, without })
  const unused = await unusedFiles({ ...program, entries })
  if (unused.length === 0) return await digestOfContent(archive.file)
  const { packDirectory } = await import('../../../files/archive/pack.ts')
  const { file, sha256 } = await packDirectory(dir, { ...options, without: [...without, ...unused] })
  const digest = await digestOfContent(file)
  if (sha256 !== archive.sha256) await rm(file)
  return digest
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
