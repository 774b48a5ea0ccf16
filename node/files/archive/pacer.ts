/** Synchronous calls are many times faster for small files. A loop of them pauses, so that the node keeps answering. */
import { setImmediate } from 'node:timers/promises'

const SLICE_MS = 10

/** Returns a function to await in each round of the loop. */
export function pacer(): () => Promise<void> {
  let since = performance.now()
  return async () => {
    if (performance.now() - since < SLICE_MS) return
    await setImmediate()
    since = performance.now()
  }
}
