/**
 * Measures a disk. In WSL, the Linux disk is a growing file on a Windows drive. It reports 1 TB, however little that
 * drive has left, and turns read-only once the drive is full. So the drive is measured too.
 */
import { existsSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import { release } from 'node:os'

const MIB = 1024 * 1024

/** The statfs(2) magic number of WSL's virtual disk. */
const EXT4 = 0xef53

/** Two mounts of `C:`. The second also exists if automounting is off, and in a confined node. */
const SYSTEM_DRIVE = ['/mnt/c', '/usr/lib/wsl/drivers']

/** The `windowsDrive` setting. It is process-wide, since the disk is shared by the whole machine. */
let windowsDrive: string | undefined

export function setWindowsDrive(dir: string | undefined): void {
  windowsDrive = dir
}

export function windowsDriveWarnings(): string[] {
  if (windowsDrive === undefined || existsSync(windowsDrive)) return []
  return [
    `jobs can fill the Windows drive, because this node cannot see ${windowsDrive}; check the setting windowsDrive (a confined node sees nothing below /mnt)`
  ]
}

/**
 * Disk usage. `freeFiles` and `totalFiles` count inodes, and are 0 on a file system without an inode limit, such as
 * Btrfs.
 */
export interface DiskSpace {
  freeMib: number
  totalMib: number
  freeFiles: number
  totalFiles: number
}

/** What is asked of the kernel. Tests replace it. */
export interface Kernel {
  release: () => string
  statfs: (dir: string) => Promise<Record<'type' | 'bsize' | 'blocks' | 'bavail' | 'files' | 'ffree', number>>
}

/**
 * The space on the disk that holds a directory.
 * @throws errors from `statfs`
 */
export async function diskSpace(dir: string, kernel: Kernel = { release, statfs }): Promise<DiskSpace> {
  const disk = await kernel.statfs(dir)
  const disks = [disk]
  if (disk.type === EXT4 && /microsoft/i.test(kernel.release()))
    for (const path of windowsDrive === undefined ? SYSTEM_DRIVE : [windowsDrive]) {
      const drive = await kernel.statfs(path).catch(() => undefined)
      if (drive !== undefined && drive.blocks > 0) disks.push(drive)
    }
  return {
    freeMib: Math.min(...disks.map(({ bavail, bsize }) => bavail * bsize)) / MIB,
    totalMib: Math.min(...disks.map(({ blocks, bsize }) => blocks * bsize)) / MIB,
    freeFiles: disk.ffree,
    totalFiles: disk.files
  }
}
