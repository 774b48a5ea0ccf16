/** What a host needs for the FUSE mounts of `--shared`, and how they are ended. `attach.py` makes them. */
import { existsSync, writeFileSync } from 'node:fs'
import { namesIn, readText } from '../host/read.ts'
import { fuseProblem } from './attach.ts'

/** The socket in a sandbox that receives the descriptor of each new mount. */
export const FUSE_SOCKET = '/ray/.fuse-socket'

/** Sandboxes see only the programs in /usr. */
const CLIENTS = ['/usr/bin/sshfs', '/usr/local/bin/sshfs']
const SERVERS = ['lib/openssh', 'libexec/openssh', 'lib/ssh', 'libexec/ssh'].map((dir) => `/usr/${dir}/sftp-server`)

export function sharingPrograms(): { client: string | undefined; server: string | undefined } {
  return { client: CLIENTS.find(existsSync), server: SERVERS.find(existsSync) }
}

/** Why jobs cannot share directories on this host, or undefined if they can. */
export async function sharingProblem({ client, server } = sharingPrograms()): Promise<string | undefined> {
  if (client === undefined || server === undefined) return 'sshfs or sftp-server is not installed'
  const problem = await fuseProblem().catch(({ message }: Error) => message)
  return problem && `FUSE cannot be mounted: ${problem}`
}

/**
 * Aborts the shared directories that these processes see. Killing sshfs normally does that, but a process that holds a
 * mount's descriptor and waits for the same mount cannot be killed. It needs the fusectl file system.
 */
export function abortSharedMounts(pids: readonly number[]): void {
  // A main thread that has exited shows no mounts.
  const tables = pids.flatMap((pid) => namesIn(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}/mountinfo`))
  const connections = tables.flatMap((file) =>
    Array.from(readText(file).matchAll(/(?:^|\n)\d+ \d+ 0:(\d+) [^\n]* - fuse\.swarm-shared /g), ([, minor]) => minor)
  )
  for (const connection of new Set(connections)) {
    try {
      writeFileSync(`/sys/fs/fuse/connections/${connection}/abort`, '1', { flag: 'r+' })
    } catch {
      // It has ended meanwhile, or fusectl is not mounted.
    }
  }
}
