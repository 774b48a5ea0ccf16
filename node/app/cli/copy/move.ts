/** Moves downloaded files to their destination once all of them have arrived. */
import { randomUUID } from 'node:crypto'
import { constants, copyFile, lstat, lutimes, mkdir, readdir, readlink, rename, rm, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { nameOf, pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'

const isFolder = async (path: string | Buffer): Promise<boolean> =>
  (await lstat(path).catch(() => undefined))?.isDirectory() === true

/**
 * Moves `sourceDir`/`sourceName` to `targetDir`/`targetName`. Files are replaced and directories are merged. Symlinks
 * in the destination are never followed.
 * @throws CliError if a file would replace a directory or vice versa. Nothing is moved in that case.
 */
export async function moveInto(
  sourceDir: string,
  sourceName: string,
  targetDir: string,
  targetName: string
): Promise<void> {
  await checkNoTypeConflicts(sourceDir, sourceName, targetDir, targetName)
  await move(sourceDir, sourceName, targetDir, targetName)
}

async function checkNoTypeConflicts(
  sourceDir: string,
  sourceName: string,
  targetDir: string,
  targetName: string
): Promise<void> {
  const target = pathIn(targetDir, targetName)
  if ((await lstat(target).catch(() => undefined)) === undefined) return
  const isSourceDir = await isFolder(pathIn(sourceDir, sourceName))
  const isTargetDir = await isFolder(target)
  if (isSourceDir !== isTargetDir) {
    const problem = isTargetDir ? 'is a directory, but the source is not' : 'is not a directory, but the source is'
    throw new CliError(
      ExitCode.usage,
      'ERR_COPY',
      `${shownName(targetName)} ${problem}`,
      'move or remove it; nothing was changed'
    )
  }
  if (isSourceDir)
    await forChildren(
      sourceDir,
      sourceName,
      async (child) =>
        await checkNoTypeConflicts(sourceDir, `${sourceName}/${child}`, targetDir, `${targetName}/${child}`)
    )
}

async function move(sourceDir: string, sourceName: string, targetDir: string, targetName: string): Promise<void> {
  const source = pathIn(sourceDir, sourceName)
  const target = pathIn(targetDir, targetName)
  if (!(await isFolder(source)) || !(await isFolder(target))) {
    try {
      return await rename(source, target)
    } catch (error) {
      // On EXDEV, fall back to copying. The destination may contain mount points: for example, a command run as root
      // sees each output directory of a confined node as one.
      if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    }
    if (!(await isFolder(source))) return await replaceWithCopy(source, targetDir, targetName)
    await mkdir(target, (await lstat(source)).mode)
  }
  await forChildren(
    sourceDir,
    sourceName,
    async (child) => await move(sourceDir, `${sourceName}/${child}`, targetDir, `${targetName}/${child}`)
  )
}

async function replaceWithCopy(source: string | Buffer, targetDir: string, targetName: string): Promise<void> {
  const tempPath = pathIn(targetDir, join(dirname(targetName), `.swarm-copy-${randomUUID()}`))
  const info = await lstat(source)
  try {
    if (info.isSymbolicLink()) await symlink(await readlink(source, 'buffer'), tempPath)
    else await copyFile(source, tempPath, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
    await lutimes(tempPath, info.atime, info.mtime)
    await rename(tempPath, pathIn(targetDir, targetName))
  } finally {
    await rm(tempPath, { force: true })
  }
  await rm(source)
}

async function forChildren(
  sourceDir: string,
  sourceName: string,
  visit: (child: string) => Promise<void>
): Promise<void> {
  for (const child of await readdir(pathIn(sourceDir, sourceName), { encoding: 'buffer' })) await visit(nameOf(child))
}
