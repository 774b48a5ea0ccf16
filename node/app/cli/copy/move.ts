/** Gives copied files their place, once all of them are there. */
import { randomUUID } from 'node:crypto'
import { constants, copyFile, lstat, lutimes, mkdir, readdir, readlink, rename, rm, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { nameOf, pathIn, shownName } from '../../../files/archive/byte-names.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'

const isFolder = async (path: string | Buffer): Promise<boolean> =>
  (await lstat(path).catch(() => undefined))?.isDirectory() === true

/**
 * Puts a file in the place of an older one, and what a folder has into the folder that is there. A link in the target is
 * never followed.
 * @param name is the same in both folders
 * @throws CliError if a file would replace a folder, or a folder a file; nothing is moved then
 */
export async function moveInto(from: string, name: string, to: string, as: string): Promise<void> {
  await check(from, name, to, as)
  await move(from, name, to, as)
}

async function check(from: string, name: string, to: string, as: string): Promise<void> {
  const target = pathIn(to, as)
  if ((await lstat(target).catch(() => undefined)) === undefined) return
  const isNewOne = await isFolder(pathIn(from, name))
  const isOldOne = await isFolder(target)
  if (isNewOne !== isOldOne) {
    const problem = isOldOne ? 'is a directory, but the source is not' : 'is not a directory, but the source is'
    throw new CliError(
      ExitCode.usage,
      'ERR_COPY',
      `${shownName(as)} ${problem}`,
      'move or remove it; nothing was changed'
    )
  }
  if (isNewOne)
    await forChildren(from, name, async (child) => await check(from, `${name}/${child}`, to, `${as}/${child}`))
}

async function move(from: string, name: string, to: string, as: string): Promise<void> {
  const source = pathIn(from, name)
  const target = pathIn(to, as)
  if (!(await isFolder(source)) || !(await isFolder(target))) {
    try {
      return await rename(source, target)
    } catch (error) {
      // The target may contain mounts. For root's commands, each output of a confined node is one.
      if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
    }
    if (!(await isFolder(source))) return await replaceWithCopy(source, to, as)
    await mkdir(target, (await lstat(source)).mode)
  }
  await forChildren(from, name, async (child) => await move(from, `${name}/${child}`, to, `${as}/${child}`))
}

async function replaceWithCopy(source: string | Buffer, to: string, as: string): Promise<void> {
  const fresh = pathIn(to, join(dirname(as), `.swarm-copy-${randomUUID()}`))
  const info = await lstat(source)
  try {
    if (info.isSymbolicLink()) await symlink(await readlink(source, 'buffer'), fresh)
    else await copyFile(source, fresh, constants.COPYFILE_EXCL | constants.COPYFILE_FICLONE)
    await lutimes(fresh, info.atime, info.mtime)
    await rename(fresh, pathIn(to, as))
  } finally {
    await rm(fresh, { force: true })
  }
  await rm(source)
}

async function forChildren(from: string, name: string, work: (child: string) => Promise<void>): Promise<void> {
  for (const child of await readdir(pathIn(from, name), { encoding: 'buffer' })) await work(nameOf(child))
}
