/** The files that make up an SQLite database, and whether a program has them open. */
import { execFile } from 'node:child_process'
import fs from 'node:fs'
import { basename } from 'node:path'
import { promisify } from 'node:util'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { namesIn, statOf, targetOf } from '../../files/tree/disk.ts'

export const DATABASE_HEADER = 'SQLite format 3\0'

/** These hold pages of the database, whereas `-shm` is only an index. */
const JOURNAL_SUFFIXES = ['-wal', '-journal']
const LSOF_TIMEOUT_MS = 30_000

/** The database that this path belongs to, if it belongs to one. */
export function databasePathOf(path: string): string {
  return path.replace(/-(wal|journal|shm)$/, '')
}

export function journalsOf(database: string): string[] {
  return JOURNAL_SUFFIXES.map((suffix) => database + suffix)
}

/** Those of these databases that a program on this machine has open. */
export async function openDatabases(databases: readonly string[]): Promise<string[]> {
  if (databases.length === 0) return []
  const inodes = await (process.platform === 'linux' ? inodesInProc(databases) : inodesInLsof(databases))
  return databases.filter((path) => inodes.has(String(fs.lstatSync(bytesOf(path), { bigint: true }).ino)))
}

/** A container has its own paths, so only the name is compared. Of other users' programs, only the locks show. */
async function inodesInProc(databases: readonly string[]): Promise<Set<string>> {
  const names = new Set(databases.map((path) => basename(path)))
  const devices = new Set(databases.map((path) => statOf(path)?.dev))
  const locks = (await fs.promises.readFile('/proc/locks', 'utf8').catch(() => '')).matchAll(/ (\w+):(\w+):(\d+) /g)
  const inodes = new Set<string>()
  for (const [, major = '', minor = '', inode = ''] of locks)
    if (devices.has(deviceOf(Number(`0x${major}`), Number(`0x${minor}`)))) inodes.add(inode)
  for (const pid of namesIn('/proc').filter(Number))
    for (const fd of await fs.promises.readdir(`/proc/${pid}/fd`).catch(() => []))
      try {
        const link = `/proc/${pid}/fd/${fd}`
        if (names.has(basename(targetOf(link)))) inodes.add(String(fs.statSync(link, { bigint: true }).ino))
      } catch {
        // It has been closed.
      }
  return inodes
}

/** As makedev(3). */
function deviceOf(major: number, minor: number): number {
  return (minor & 0xff) + major * 0x100 + (minor >> 8) * 0x100000
}

async function inodesInLsof(databases: readonly string[]): Promise<Set<string>> {
  const options = { env: { PATH: '/usr/sbin:/usr/bin' }, timeout: LSOF_TIMEOUT_MS }
  const { stdout } = await promisify(execFile)('lsof', ['-w', '-Fi', '--', ...databases], options).catch(
    (error: { code?: unknown; stdout: string }) => {
      // It exits with 1 if one of the files is not open.
      if (error.code !== 1) throw new Error('lsof could not tell whether the database is open', { cause: error })
      return error
    }
  )
  return new Set(stdout.match(/(?<=^i)\d+$/gm))
}
