/** What a host needs for the FUSE mounts of shared directories, and how they are ended. `attach.py` makes them. */
import { writeFileSync } from 'node:fs'
import { namesIn, readText } from '../host/read.ts'
import { fuseProblem } from './attach.ts'

/** The socket in a sandbox that receives the descriptor of each new mount. */
export const FUSE_SOCKET = '/ray/.fuse-socket'

/** The kernel keeps two windows in flight. Its default of 128 KiB cannot fill 40 Mbit/s at 40 ms. */
const READAHEAD_KIB = 2048

/** Why jobs cannot share directories on this host, or undefined if they can. */
export async function sharingProblem(): Promise<string | undefined> {
  const problem = await fuseProblem().catch(({ message }: Error) => message)
  return problem && `FUSE cannot be mounted: ${problem}`
}

/**
 * Aborts the shared directories that these processes see. Killing their server normally does that, but a process that holds a
 * mount's descriptor and waits for the same mount cannot be killed. It needs the fusectl file system.
 */
export function abortSharedMounts(pids: readonly number[]): void {
  // A main thread that has exited shows no mounts.
  const tables = pids.flatMap((pid) => namesIn(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}/mountinfo`))
  for (const minor of new Set(tables.flatMap(sharedMountsIn))) tryToWrite(`/sys/fs/fuse/connections/${minor}/abort`, 1)
}

/** Raises the readahead of the shared directories that a process sees. It needs root, and a writable /sys. */
export function raiseReadahead(pid: number): void {
  for (const minor of sharedMountsIn(`/proc/${pid}/mountinfo`))
    tryToWrite(`/sys/class/bdi/0:${minor}/read_ahead_kb`, READAHEAD_KIB)
}

/** Their minor device numbers. */
function sharedMountsIn(mountinfo: string): string[] {
  return readText(mountinfo)
    .split('\n')
    .flatMap((line) => /^\d+ \d+ 0:(\d+) .* - fuse\.swarm-shared /s.exec(line)?.[1] ?? [])
}

function tryToWrite(file: string, value: number): void {
  try {
    writeFileSync(file, String(value), { flag: 'r+' })
  } catch {
    // The mount has ended meanwhile, or this host does not offer the file.
  }
}
