/**
 * Prevents two machines with a shared home directory from running the same node. The store's lock is not enough,
 * because some network file systems lock only within one machine. So a node on such a file system periodically renews a
 * claim file that contains its hostname.
 */
import { mkdir, readFile, rm, stat, statfs, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { dirname, join } from 'node:path'
import { errorsWith } from '../../../protocol/errors.ts'

/** The statfs(2) magic numbers of NFS, Lustre, GPFS, BeeGFS, CephFS, CIFS, SMB2 and FUSE. */
const NETWORK_TYPES = [0x6969, 0xbd00bd0, 0x47504653, 0x19830326, 0xc36400, 0xff534d42, 0xfe534d42, 0x65735546]
const RENEW_MS = 15_000
const CLAIM_TTL_MS = 60_000

export const USE_LOCAL_DISK = 'set XDG_DATA_HOME and XDG_STATE_HOME to a directory on a local disk'

class SharedFolderError extends errorsWith('SharedFolderError', 'ERR_NODE_RUNS') {}

const claimFile = (dataDir: string): string => join(dataDir, 'host', 'machine')

/** The other machine whose node uses this data directory, if any. */
export async function otherClaimant(dataDir: string, localHostname = hostname()): Promise<string | undefined> {
  const file = claimFile(dataDir)
  const claimant = await readFile(file, 'utf8').catch(() => localHostname)
  if (claimant === localHostname) return undefined
  const { mtimeMs } = await stat(file).catch(() => ({ mtimeMs: 0 }))
  return Math.abs(Date.now() - mtimeMs) > CLAIM_TTL_MS ? undefined : claimant
}

/** @throws SharedFolderError if a node on another machine uses this data directory */
export async function checkUnclaimed(dataDir: string, localHostname = hostname()): Promise<void> {
  const claimant = await otherClaimant(dataDir, localHostname)
  if (claimant === undefined) return
  throw new SharedFolderError(
    `the data directory ${dataDir} is in use by a node on the machine ${claimant}, or was a minute ago; each machine needs its own: ${USE_LOCAL_DISK}`
  )
}

export async function isOnNetworkFileSystem(dir: string): Promise<boolean> {
  return process.platform === 'linux' && NETWORK_TYPES.includes((await statfs(dir)).type)
}

/** Claims a data directory for this machine. Returns a function that releases the claim. */
export async function claim(dataDir: string, localHostname = hostname()): Promise<() => Promise<void>> {
  const file = claimFile(dataDir)
  await mkdir(dirname(file), { recursive: true, mode: 0o700 })
  let lastWrite = writeFile(file, localHostname)
  await lastWrite
  // Rewrite without truncating, so that readers never see an empty hostname.
  const timer = setInterval(() => {
    lastWrite = writeFile(file, localHostname, { flag: 'r+' }).catch(() => {})
  }, RENEW_MS).unref()
  return async () => {
    clearInterval(timer)
    await lastWrite
    await rm(file, { force: true })
  }
}
