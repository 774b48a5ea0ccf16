/** The host user of a confined node. It needs no account. */
import { createHash } from 'node:crypto'
import { statSync } from 'node:fs'
import { PrivilegedError } from '../error.ts'
import { allPids } from '../host/process-table.ts'
import { readText } from '../host/read.ts'
import { until } from '../host/wait.ts'
import { FIRST_UID, UID_COUNT } from '../names.ts'

/** The number of job uids, plus one for volumes. */
const SHARED_UID_COUNT = UID_COUNT + 1
/** The number of node uids. They follow the shared uids, and end below the next range that systemd uses. */
const NODE_UID_COUNT = 0x07000000
const KILL_TIMEOUT_MS = 10_000

/** Each data directory has its own uid and gid, so that nodes cannot signal or inspect each other. */
export function nodeUidOf(dataDir: string): number {
  const { dev, ino } = statSync(dataDir, { bigint: true })
  const digest = createHash('sha256').update(`swarm/node-uid/v1|${dev}|${ino}`).digest()
  return FIRST_UID + SHARED_UID_COUNT + (digest.readUInt32BE(0) % NODE_UID_COUNT)
}

/** The uid map of the node's user namespace: the node is uid 0, and job and volume uids map to themselves. */
export function idMapOf(uid: number): string {
  return `0 ${uid} 1\n${FIRST_UID} ${FIRST_UID} ${SHARED_UID_COUNT}\n`
}

/**
 * Kills a node's leftover processes. They are found by uid, because they can leave its session but not change their
 * uid.
 */
export async function killLeftovers(uid: number): Promise<void> {
  const killIfLeftover = (pid: number): boolean => {
    const status = readText(`/proc/${pid}/status`)
    // A live process whose main thread has exited also shows as a zombie.
    const isDead = status.includes('\nState:\tZ') && status.includes('\nThreads:\t1\n')
    if (isDead || !status.includes(`\nUid:\t${uid}\t`)) return false
    try {
      process.kill(pid, 'SIGKILL')
    } catch {
      // It has just exited. The next pass finds its children.
    }
    return true
  }
  if (await until(() => allPids().reverse().filter(killIfLeftover).length === 0, KILL_TIMEOUT_MS)) return
  throw new PrivilegedError('destroy-incomplete', `processes of the node's uid ${uid} do not end; restart the machine`)
}
