/** Handles Ctrl+C in commands whose job or study keeps running, so that they can print how to reattach. */

/** 128 + SIGINT, by shell convention. It is not 0, so that scripts do not mistake a running job for a finished one. */
export const INTERRUPT_EXIT_CODE = 130

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface Interrupt extends Disposable {
  signal: AbortSignal
  /** Gets each Ctrl+C first, and returns whether it has dealt with it. */
  intercept?: (() => boolean) | undefined
  /** Does what a Ctrl+C does that nothing intercepts. */
  raise: () => void
}

/** The first Ctrl+C aborts `signal`, a second one ends the process. Disposing of the result stops listening. */
export function listenForInterrupt(): Interrupt {
  const interrupted = new AbortController()
  const abort = (name: string): void => {
    process.off(name, onSignal)
    interrupted.abort(new DOMException(name, 'AbortError'))
  }
  const onSignal = (name: string): void => {
    if (name !== 'SIGINT' || interrupt.intercept?.() !== true) abort(name)
  }
  for (const name of SIGNALS) process.on(name, onSignal)
  const interrupt: Interrupt = {
    signal: interrupted.signal,
    raise: () => abort('SIGINT'),
    [Symbol.dispose]() {
      for (const name of SIGNALS) process.off(name, onSignal)
    }
  }
  return interrupt
}

/** Whether this signal was aborted by Ctrl+C, rather than by a closed terminal or a shutdown. */
export function isCtrlC({ reason }: AbortSignal): boolean {
  return reason instanceof DOMException && reason.message === 'SIGINT'
}
