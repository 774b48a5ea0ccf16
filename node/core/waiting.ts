/** Sleep and timeout helpers. Simulated networks that run in virtual time replace their timers. */

/** Waits for `ms`. Rejects with the signal's reason as soon as it aborts. */
export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      clearTimeout(timer)
      reject(signal.reason as Error)
    }
    const timer = setTimeout(() => {
      signal.removeEventListener('abort', onAbort)
      resolve()
    }, ms)
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort, { once: true })
  })
}

/**
 * Resolves with the result of `work`, or with undefined after `ms`. On timeout the work continues, and its outcome is
 * ignored.
 */
export async function within<T>(ms: number, work: Promise<T>): Promise<T | undefined> {
  const timeout = Promise.withResolvers<undefined>()
  const timer = setTimeout(timeout.resolve, ms, undefined)
  return await Promise.race([work, timeout.promise]).finally(() => clearTimeout(timer))
}

/** Waits up to `ms` for `work`, ignoring failures and timeouts. */
export async function settleWithin(ms: number, work: Promise<unknown>): Promise<void> {
  await within(
    ms,
    work.catch(() => undefined)
  )
}

/**
 * A signal that aborts with `signal`, or after `ms`. For long deadlines of frequent work: the timer of
 * `AbortSignal.timeout` stays until it fires, while this one ends with its scope.
 */
export function deadline(ms: number, signal: AbortSignal): { signal: AbortSignal } & Disposable {
  const timeout = new AbortController()
  const onTimeout = (): void =>
    timeout.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  const timer = setTimeout(onTimeout, ms).unref()
  return { signal: AbortSignal.any([signal, timeout.signal]), [Symbol.dispose]: () => clearTimeout(timer) }
}
