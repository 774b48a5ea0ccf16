/** The host user of a confined node. It needs no account. */
import { createHash } from 'node:crypto'
import { statSync } from 'node:fs'
import { PrivilegedError } from '../error.ts'
import { allPids } from '../host/process-table.ts'
import { readText } from '../host/read.ts'
import { until } from '../host/wait.ts'
import { FIRST_UID, UID_COUNT } from '../names.ts'

/** The uids of jobs, and after them the one of volumes. */
const SHARED_UIDS = UID_COUNT + 1
/** They follow those, and end below the next range that systemd uses. */
const NODE_UIDS = 0x07000000
const KILL_MS = 10_000

/** Each data directory has its own uid and gid, so that nodes cannot signal or inspect each other. */
export function nodeUidOf(dataDir: string): number {
  const { dev, ino } = statSync(dataDir, { bigint: true })
  const digest = createHash('sha256').update(`swarm/node-uid/v1|${dev}|${ino}`).digest()
  return FIRST_UID + SHARED_UIDS + (digest.readUInt32BE(0) % NODE_UIDS)
}

/** In its namespace the node is uid 0, and jobs and volumes keep their numbers. */
export function idMapOf(uid: number): string {
  return `0 ${uid} 1\n${FIRST_UID} ${FIRST_UID} ${SHARED_UIDS}\n`
}

/** Kills the programs that a node has left. They can leave its session, but not its uid. */
export async function killLeftovers(uid: number): Promise<void> {
  const killIfLeft = (pid: number): boolean => {
    const status = readText(`/proc/${pid}/status`)
    // A process whose first thread has ended looks like a zombie too.
    const isDead = status.includes('\nState:\tZ') && status.includes('\nThreads:\t1\n')
    if (isDead || !status.includes(`\nUid:\t${uid}\t`)) return false
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // It has just ended, and the next round finds its children.
    }
    return true
  }
  if (await until(() => allPids().reverse().filter(killIfLeft).length === 0, KILL_MS)) return
  throw new PrivilegedError('destroy-incomplete', `processes of the node's uid ${uid} do not end; restart the machine`)
}
