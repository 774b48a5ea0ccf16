/** Moves downloaded files to their destination once all of them have arrived. */
import { lstatSync } from 'node:fs'
import { constants, copyFile, realpath, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { bytesOf, shownName } from '../../../files/archive/byte-names.ts'
import { namesIn, statOf, targetOf } from '../../../files/tree/disk.ts'
import { type Write, writeTree } from '../../../files/tree/writer.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'

/**
 * Moves `source` to `targetDir`/`targetName`. Files are replaced and directories are merged. Symlinks in the
 * destination are never followed.
 * @throws CliError if a file would replace a directory or vice versa. Nothing is moved in that case.
 */
export async function moveInto(source: string, targetDir: string, targetName: string): Promise<void> {
  const root = await realpath(targetDir)
  const writes: Write[] = []
  const queue = [{ from: source, name: targetName }]
  for (const { from, name } of queue) {
    const path = join(root, name)
    const info = lstatSync(bytesOf(from))
    const { mode, mtimeMs } = info
    if (statOf(path)?.isDirectory() === !info.isDirectory()) {
      const problem = info.isDirectory()
        ? 'is not a directory, but the source is'
        : 'is a directory, but the source is not'
      throw new CliError(
        ExitCode.usage,
        'ERR_COPY',
        `${shownName(name)} ${problem}`,
        'move or remove it; nothing was changed'
      )
    }
    if (info.isDirectory()) {
      writes.push({ path, mtimeMs, type: 'folder', mode })
      for (const child of namesIn(from)) queue.push({ from: `${from}/${child}`, name: `${name}/${child}` })
    } else if (info.isSymbolicLink()) writes.push({ path, mtimeMs, type: 'link', target: targetOf(from) })
    else writes.push({ path, mtimeMs, type: 'file', create: async (staged) => await move(from, staged) })
  }
  for (const error of (await writeTree(writes)).values()) throw error
}

async function move(from: string, to: string): Promise<void> {
  await rename(bytesOf(from), bytesOf(to)).catch(async (error: NodeJS.ErrnoException) => {
    // The destination may contain mount points: for example, a command run as root sees each output directory of a
    // confined node as one.
    if (error.code !== 'EXDEV') throw error
    await copyFile(bytesOf(from), bytesOf(to), constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
  })
}
