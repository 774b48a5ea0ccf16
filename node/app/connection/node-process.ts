/** Checks whether a node's process is alive, and waits for it to restart. */
import { readFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { isAlive } from '../../core/disk/file-lock.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { internalError } from '../command/errors.ts'

/** The node's shutdown deadline (running/closing/closing.ts), plus a margin for a busy machine. */
export const NODE_SHUTDOWN_TIMEOUT_MS = 210_000
/** The time allowed for startup after the shutdown. A node keeps its pid across a restart. */
const STARTUP_TIMEOUT_MS = 60_000
const POLL_MS = 100

/** Waits until a restarting node responds again. */
export async function waitForRestart(client: ApiClient, oldStatus: NodeStatus, logFile: string): Promise<NodeStatus> {
  const deadline = performance.now() + NODE_SHUTDOWN_TIMEOUT_MS + STARTUP_TIMEOUT_MS
  while (performance.now() < deadline && isRunning(oldStatus.pid)) {
    const status = await responseJson(client.status.$get()).catch(() => undefined)
    if (status !== undefined && status.startedAt > oldStatus.startedAt) return status
    await delay(POLL_MS)
  }
  throw internalError(
    'ERR_NODE_START',
    isRunning(oldStatus.pid)
      ? `the node (pid ${oldStatus.pid}) is not responding`
      : 'the node stopped and did not restart',
    `see its log: ${logFile}`
  )
}

/** A zombie process (state Z) does not count as running. */
export function isRunning(pid: number): boolean {
  if (!isAlive(pid)) return false
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
  } catch {
    return true
  }
}
