/** Polls for changes for which the kernel sends no event. */
import { setTimeout as delay } from 'node:timers/promises'
import { AwakeTimer } from './awake.ts'

/** Calls `done` every `everyMs` until it returns true. Returns false if that does not happen within `timeoutMs`. */
export async function until(done: () => boolean | Promise<boolean>, timeoutMs: number, everyMs = 2): Promise<boolean> {
  const timeout = new AbortController()
  using _ = new AwakeTimer(() => timeout.abort(), timeoutMs)
  while (!(await done())) {
    if (timeout.signal.aborted) return false
    await delay(everyMs)
  }
  return true
}
