/** Diagnoses a read-only or full disk, and suggests a fix. */
import { accessSync, constants, statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'

/** With less free space or fewer inodes than this, a node cannot even create its initial files. */
const MIN_FREE_BYTES = 64 * 1024
const MIN_FREE_INODES = 16

export interface DiskProblem {
  problem: string
  fix: string
  isReadOnly?: true
}

/** Undefined unless the disk of this folder is read-only or full. The folder need not exist yet. */
export function diskProblem(dir: string): DiskProblem | undefined {
  const alternative = 'or choose another directory with --data-dir'
  const diskFull = (detail: string, command: string): DiskProblem => ({
    problem: `the disk of ${dir} is full${detail}`,
    fix: `delete files there (see: ${command}), ${alternative}`
  })
  for (let path = dir; ; path = dirname(path))
    try {
      accessSync(path, constants.W_OK)
      const { blocks, bavail, bfree, bsize, files, ffree } = statfsSync(path)
      // Some file systems do not report their size.
      if (blocks === 0) return undefined
      // Root may also use the blocks that a file system reserves.
      if ((process.getuid?.() === 0 ? bfree : bavail) * bsize < MIN_FREE_BYTES) return diskFull('', `df -h ${path}`)
      return files > 0 && ffree < MIN_FREE_INODES ? diskFull(': it has no free inodes', `df -i ${path}`) : undefined
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EROFS')
        return {
          isReadOnly: true,
          problem: `the disk of ${dir} is read-only`,
          fix: `look for disk errors (sudo dmesg | tail) and mount it for writing, ${alternative}`
        }
      if (code !== 'ENOENT' || dirname(path) === path) return undefined
    }
}

/** Whether this user can write to a folder, or create it. */
export function canWriteOrCreate(dir: string): boolean {
  try {
    accessSync(dir, constants.W_OK)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' && canWriteOrCreate(dirname(dir))
  }
}

/** @throws NodeError if the disk of this folder is read-only or full */
export function checkDisk(dir: string): void {
  const found = diskProblem(dir)
  if (found !== undefined) throw new NodeError(NodeErrorCode.diskFull, `${found.problem}; ${found.fix}`)
}
