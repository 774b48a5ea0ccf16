/**
 * Keeps a lease from filling its host's disk. `/ray` is an ordinary host directory, and not every file system supports
 * quotas. So free space is polled every second, and the lease that is using it up is stopped before it runs out.
 */
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { diskSpace, type DiskSpace, getOwnerReserveMib, reserveMibOf } from '../../core/disk/disk-space.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { trimLog } from '../runtime/log-trim.ts'

const MIB = 1024 * 1024
const CHECK_MS = 1000
/** The size limit of a log file whose middle cannot be freed. */
export const MAX_LOG_MIB = 256
/** The minimum free space. With less, a program cannot even write its log. */
const MIN_FREE_MIB = 1
/**
 * The fraction of the disk's inodes that is reserved for the host. Empty files use no space, but can exhaust the
 * inodes.
 */
const RESERVED_FILES_SHARE = 0.05
/** A full disk is blamed on a lease that has used this share of the space that was free at its start. */
const CULPRIT_SHARE = 0.25
/**
 * After this many checks of a full disk the lease is ended, even if its folders are small. Deleted files that are still
 * open take space, but count towards no directory.
 */
const MAX_FULL_CHECKS = 3
/** How long the files of a lease that filled the disk may take to be removed. Other leases are not ended meanwhile. */
const CLEANUP_GRACE_MS = 120_000

/** State shared by all disk watches of a host. */
export interface DiskWatches {
  /** Until when the files of a lease that filled the disk are being removed, by `performance.now()`. */
  clearingUntil: number
}

const SHARED_WATCHES: DiskWatches = { clearingUntil: 0 }

export interface DiskWatchOptions {
  /** A folder on the disk to which the lease writes. */
  dir: string
  /** A folder on each other disk to which it writes. */
  otherDisks?: readonly string[]
  /** The folder of the lease's log files. The job can write to them through the descriptors that it inherited. */
  logDir: string
  name: JobName
  privileged: Pick<Privileged, 'diskUsageMib'>
  /** How much the lease's volumes have grown, in MiB. */
  volumesMib?: () => Promise<number>
  /** Evicts default backups and volumes from a full disk. */
  makeRoom?: () => Promise<void>
  /** Called once, with a user-facing message. */
  onFull: (error: Error) => void
  signal: AbortSignal
  /** Reads the free space of a folder's disk. For tests. */
  spaceOf?: (dir: string) => Promise<DiskSpace>
  checkMs?: number
  /** The space that the owner wants left free. Default: the value passed to `setOwnerReserveMib`. */
  ownersFreeMib?: number
  /** Defaults to the state shared across this process. */
  watches?: DiskWatches
}

export interface DiskWatch {
  /**
   * Returns an error if the disk is full, and never rejects. Call it after a program fails, so that the program is not
   * blamed: on a full disk it cannot even print the cause.
   */
  look: () => Promise<Error | undefined>
}

/** Watches the lease's disks until `signal` aborts or one is full. Never rejects. */
export async function watchDisks(options: DiskWatchOptions): Promise<DiskWatch> {
  const full = new AbortController()
  const signal = AbortSignal.any([options.signal, full.signal])
  const onFull = (error: Error): void => {
    full.abort()
    options.onFull(error)
  }
  const dirs = [options.dir, ...(options.otherDisks ?? [])]
  const all = await Promise.all(dirs.map((dir) => watchDisk({ ...options, dir, signal, onFull })))
  return { look: async () => (await Promise.all(all.map(({ look }) => look()))).find(Boolean) }
}

async function watchDisk(options: DiskWatchOptions): Promise<DiskWatch> {
  const { dir, name, privileged, signal, onFull, checkMs = CHECK_MS } = options
  const { spaceOf = diskSpace, watches = SHARED_WATCHES, ownersFreeMib = getOwnerReserveMib() } = options
  const initialSpace = await spaceOf(dir).catch(() => undefined)
  if (initialSpace === undefined || signal.aborted) return { look: async () => undefined }
  // If space was already low when the lease began, the lease may use half of what was free, but never the owner's
  // reserve.
  const reserveMib = Math.max(
    MIN_FREE_MIB,
    ownersFreeMib,
    Math.min(reserveMibOf(initialSpace), initialSpace.freeMib / 2)
  )
  const reserveFiles = Math.min(initialSpace.totalFiles * RESERVED_FILES_SHARE, initialSpace.freeFiles / 2)
  let fullChecks = 0
  const isFull = ({ freeMib, freeFiles }: DiskSpace): boolean => freeMib < reserveMib || freeFiles < reserveFiles
  const describeFullDisk = async ({ freeMib, freeFiles }: DiskSpace): Promise<{ usedMib: number; error: Error }> => {
    // Inodes are not counted per lease.
    if (freeMib >= reserveMib) {
      const error = new Error(`the disk of this host has inodes for only ${freeFiles} more files: create fewer files`)
      return { usedMib: 0, error }
    }
    const sandboxMib = (await privileged.diskUsageMib(name).catch(() => undefined)) ?? 0
    const usedMib = sandboxMib + ((await options.volumesMib?.()) ?? 0)
    const fullMessage = `the disk of this host is full except for a reserve of ${Math.floor(reserveMib)} MiB`
    return { usedMib, error: new Error(`${fullMessage}, and this lease uses ${usedMib} MiB of it`) }
  }
  const check = async (): Promise<Error | undefined> => {
    const log = await trimLogs(options.logDir)
    if (log.mib > MAX_LOG_MIB)
      return new Error(
        `${log.name} grew beyond ${MAX_LOG_MIB} MiB, and \`fallocate --punch-hole\` fails on this provider: redirect the output to a file`
      )
    let space = await spaceOf(dir)
    if (isFull(space) && options.makeRoom !== undefined && performance.now() >= watches.clearingUntil) {
      await options.makeRoom()
      space = await spaceOf(dir)
    }
    if (!isFull(space) || performance.now() < watches.clearingUntil) {
      fullChecks = 0
      return undefined
    }
    fullChecks += 1
    const { usedMib, error } = await describeFullDisk(space)
    return usedMib >= initialSpace.freeMib * CULPRIT_SHARE || fullChecks >= MAX_FULL_CHECKS ? error : undefined
  }
  let isChecking = false
  const tick = async (): Promise<void> => {
    if (isChecking) return
    isChecking = true
    const problem = await check().catch(() => undefined)
    isChecking = false
    if (problem === undefined || signal.aborted) return
    clearInterval(timer)
    if (fullChecks > 0) watches.clearingUntil = performance.now() + CLEANUP_GRACE_MS
    onFull(problem)
  }
  const timer = setInterval(() => void tick(), checkMs).unref()
  signal.addEventListener('abort', () => clearInterval(timer), { once: true })
  return {
    async look() {
      const space = await spaceOf(dir).catch(() => undefined)
      return space !== undefined && isFull(space) ? (await describeFullDisk(space)).error : undefined
    }
  }
}

/** Trims all logs, and returns the largest for which that fails. */
async function trimLogs(dir: string): Promise<{ name: string; mib: number }> {
  const names = await readdir(dir).catch(() => [])
  const logs = await Promise.all(
    names.map(async (name) => {
      const isTrimmed = await trimLog(join(dir, name)).then(
        () => true,
        () => false
      )
      if (isTrimmed) return { name, mib: 0 }
      const { blocks, size } = await stat(join(dir, name)).catch(() => ({ blocks: 0, size: 0 }))
      return { name, mib: Math.min(size, blocks * 512) / MIB }
    })
  )
  return logs.sort((a, b) => b.mib - a.mib)[0] ?? { name: '', mib: 0 }
}
