/** Free disk space, and the reserve that leases and datasets must leave free. */
import { diskSpace, type DiskSpace } from '../../machine/disk.ts'

export { diskSpace, type DiskSpace }

const MIB = 1024 * 1024
/** The minimum reserve. On a large disk, `RESERVE_SHARE` of its size applies instead. */
const RESERVE_MIB = 2048
const RESERVE_SHARE = 0.05
/**
 * The reserve that the machine's owner has configured. It is process-wide, since the disk is shared by the whole
 * machine.
 */
let ownerReserveMib = 0

export function setOwnerReserveMib(mib: number): void {
  ownerReserveMib = mib
}

export function getOwnerReserveMib(): number {
  return ownerReserveMib
}

/** How much has to stay free on a disk of this size, in MiB. */
export function reserveMibOf({ totalMib }: Pick<DiskSpace, 'totalMib'>): number {
  return Math.max(RESERVE_MIB, totalMib * RESERVE_SHARE, ownerReserveMib)
}

/**
 * The free bytes above the reserve, which caches may use. If free space falls below the reserve, `disk-watch` ends
 * leases.
 */
export async function usableBytes(dir: string): Promise<number> {
  const space = await diskSpace(dir)
  return Math.max(0, space.freeMib - reserveMibOf(space)) * MIB
}

/** The bytes that are left of a deputy's quota. Like the reserve, it is process-wide. */
let quotaLeft = async (): Promise<number> => Infinity

export function setQuota(bytesLeft: () => Promise<number>): void {
  quotaLeft = bytesLeft
}

/** What the node may store unasked: it stays above the disk's reserve, and within its quota. */
export async function spareBytes(dir: string): Promise<number> {
  return Math.min(await usableBytes(dir), await quotaLeft())
}

/** Error codes for a full disk or an exceeded quota. LevelDB has a single code for all I/O errors. */
const DISK_FULL_CODES = ['ENOSPC', 'EDQUOT', 'LEVEL_IO_ERROR']

/** Whether an error, or one of its causes, comes from a full disk. */
export function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return DISK_FULL_CODES.includes((error as NodeJS.ErrnoException).code ?? '') || isDiskFull(error.cause)
}
