/** Logs a notice when the installed version differs from the running one. */
import { setTimeout as delay } from 'node:timers/promises'
import type { SwarmNode } from '../../jobs/node.ts'
import { newerVersion } from '../format/node.ts'
import type { NodeLog } from './log.ts'

const INTERVAL_MS = 10 * 60_000

/** Polls until the signal aborts, and logs each version once. */
export async function logNewerVersions(
  node: Pick<SwarmNode, 'status'>,
  log: () => Pick<NodeLog, 'write'>,
  signal: AbortSignal,
  intervalMs = INTERVAL_MS
): Promise<void> {
  let logged = ''
  while (!signal.aborted) {
    await delay(intervalMs, undefined, { signal }).catch(() => {})
    if (signal.aborted) return
    // A node that is stopping has no status.
    const text = await node.status().then(newerVersion, () => logged)
    if (text !== '' && text !== logged) log().write('info', `another version: ${text}`)
    logged = text
  }
}
