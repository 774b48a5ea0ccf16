/** Says in one sentence that a disk is read-only or full, and what to do. */
import { accessSync, constants, statfsSync } from 'node:fs'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'

/** With less, not even a node's first files fit. */
const FULL_BYTES = 64 * 1024
const FULL_FILES = 16

export interface DiskProblem {
  problem: string
  fix: string
  isReadOnly?: true
}

/** Undefined unless the disk of this folder is read-only or full. The folder need not exist yet. */
export function diskProblem(dir: string): DiskProblem | undefined {
  const other = 'or choose another directory with --data-dir'
  const full = (what: string, command: string): DiskProblem => ({
    problem: `the disk of ${dir} is full${what}`,
    fix: `delete files there (see: ${command}), ${other}`
  })
  for (let at = dir; ; at = dirname(at))
    try {
      accessSync(at, constants.W_OK)
      const { blocks, bavail, bfree, bsize, files, ffree } = statfsSync(at)
      // Some file systems do not say how large they are.
      if (blocks === 0) return undefined
      // Root may also use the blocks that a file system reserves.
      if ((process.getuid?.() === 0 ? bfree : bavail) * bsize < FULL_BYTES) return full('', `df -h ${at}`)
      return files > 0 && ffree < FULL_FILES ? full(': it has no free inodes', `df -i ${at}`) : undefined
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EROFS')
        return {
          isReadOnly: true,
          problem: `the disk of ${dir} is read-only`,
          fix: `look for disk errors (sudo dmesg | tail) and mount it for writing, ${other}`
        }
      if (code !== 'ENOENT' || dirname(at) === at) return undefined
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
