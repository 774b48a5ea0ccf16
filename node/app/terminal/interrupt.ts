/** Handles Ctrl+C in commands whose job or study keeps running, so that they can print how to reattach. */

/** 128 + SIGINT, by shell convention. It is not 0, so that scripts do not mistake a running job for a finished one. */
export const INTERRUPT_EXIT_CODE = 130

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** The first Ctrl+C aborts `signal`, a second one ends the process. Disposing of the result stops listening. */
export function listenForInterrupt(): Disposable & { signal: AbortSignal } {
  const interrupted = new AbortController()
  const onSignal = (name: string): void => interrupted.abort(new DOMException(name, 'AbortError'))
  for (const name of SIGNALS) process.once(name, onSignal)
  return {
    signal: interrupted.signal,
    [Symbol.dispose]() {
      for (const name of SIGNALS) process.off(name, onSignal)
    }
  }
}

/** Whether this signal was aborted by Ctrl+C, rather than by a closed terminal or a shutdown. */
export function isCtrlC({ reason }: AbortSignal): boolean {
  return reason instanceof DOMException && reason.message === 'SIGINT'
}
