/**
 * Forces garbage collection while the node is idle. V8 does not collect while little is allocated, so 30-40 MiB of
 * startup garbage would stay for hours. A collection takes 50-100 ms and drops compiled code, so it must not happen
 * during a job.
 */
import { flushCompileCache } from 'node:module'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { LogEvent } from '../../core/events/events.ts'

/**
 * The delay before the first collection, since a job often follows a start. It doubles after each one, up to the
 * maximum: collecting every 30 s would account for a third of an idle node's CPU time.
 */
const INITIAL_DELAY_MS = 30_000
const MAX_WAIT_MS = 240_000
/** If the node is busy, it is checked again after this time. */
const BUSY_RECHECK_MS = 60_000
/** A node counts as idle after this time without work, because more work often follows soon. */
const IDLE_AFTER_MS = 60_000
/** Events that mark the start or end of a hosted or submitted job. */
const WORK_EVENTS = new Set(['hold:granted', 'hold:released', 'work:stopped', 'job:submitted', 'job:ended'])

/** V8's garbage collection, with the options that also return memory to the system. */
type Collect = (options: { type: 'major'; execution: 'sync'; flavor: 'last-resort' }) => void

/** Overrides for tests. */
export interface CollectOptions {
  /** @default V8's own */
  collect?: Collect
  /** @default 30000 */
  firstMs?: number
  /** @default 60000 */
  busyMs?: number
}

/** Collects at intervals while `isIdle`, until the signal aborts. Does not keep the process alive. */
export function collectWhenIdle(isIdle: () => boolean, signal: AbortSignal, options: CollectOptions = {}): void {
  const { collect = exposeGc(), firstMs = INITIAL_DELAY_MS, busyMs = BUSY_RECHECK_MS } = options
  let timer: NodeJS.Timeout
  const schedule = (afterMs: number): void => {
    timer = setTimeout(() => {
      const idle = isIdle()
      if (idle) {
        // Frees Node's in-memory copy of the compile cache: 3 MiB.
        flushCompileCache()
        collect({ type: 'major', execution: 'sync', flavor: 'last-resort' })
      }
      schedule(idle ? Math.min(afterMs * 2, MAX_WAIT_MS) : busyMs)
    }, afterMs)
    timer.unref()
  }
  schedule(firstMs)
  signal.addEventListener('abort', () => clearTimeout(timer), { once: true })
}

/**
 * Follows the node's events to track whether it has been idle for a minute, or since its start. The returned `ended`
 * resolves when the event stream ends.
 * @param isBusy whether the node is busy right now
 */
export function trackIdle(
  events: AsyncIterable<LogEvent>,
  isBusy: () => boolean,
  now: () => number = () => performance.now()
): { isIdle: () => boolean; ended: Promise<void> } {
  let lastWorkAt = -Infinity
  const follow = async (): Promise<void> => {
    for await (const { event } of events) if (WORK_EVENTS.has(event)) lastWorkAt = now()
  }
  return { isIdle: () => !isBusy() && now() - lastWorkAt >= IDLE_AFTER_MS, ended: follow() }
}

/** Returns V8's `gc`. Only contexts created while the flag is set have it, so the main context does not. */
function exposeGc(): Collect {
  setFlagsFromString('--expose-gc')
  const gc = runInNewContext('gc') as Collect
  // The next node would reject a code cache that was taken with other flags than it starts with.
  setFlagsFromString('--no-expose-gc')
  return gc
}
