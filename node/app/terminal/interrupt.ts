/** Handles Ctrl+C in commands whose job or study continues without them, so that they can say how to return to it. */

/**
 * The exit code after Ctrl+C: 128 plus the number of SIGINT, as shells have it. It is not 0, because a script must not take a
 * job that continues for a finished one.
 */
export const INTERRUPT_EXIT_CODE = 130

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** The first Ctrl+C aborts `signal`, a second one ends the process. Disposing of the result stops listening. */
export function listenForInterrupt(): Disposable & { signal: AbortSignal } {
  const interrupted = new AbortController()
  const onSignal = (): void => interrupted.abort()
  for (const name of SIGNALS) process.once(name, onSignal)
  return {
    signal: interrupted.signal,
    [Symbol.dispose]() {
      for (const name of SIGNALS) process.off(name, onSignal)
    }
  }
}
