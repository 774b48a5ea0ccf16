/**
 * File system calls for many small files. On a local disk, going through the Node.js thread pool costs ten times as
 * much as the call itself, so calls are synchronous while the disk is fast. On a slow one, such as a network mount,
 * they use the pool.
 */
import fs from 'node:fs'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'

/** How often to yield to the event loop. */
const SLICE_MS = 10
/** A token bucket for blocking time: the average allowed per call, and the maximum burst. */
const CREDIT_PER_CALL_MS = 0.5
const MAX_CREDIT_MS = 100

/** The supported calls. `node:fs` has a callback and a `Sync` variant of each. */
interface Calls {
  open: (path: fs.PathLike, flags: string | number, mode?: number) => number
  stat: (path: fs.PathLike, options: { bigint: true }) => fs.BigIntStats
  fstat: (fd: number, options: { bigint: true }) => fs.BigIntStats
  read: (fd: number, into: Uint8Array, offset: number, length: number, at: number) => number
  write: (fd: number, bytes: Uint8Array, offset: number, length: number, at: number) => number
  futimes: (fd: number, accessed: number, modified: number) => void
  close: (fd: number) => void
  writev: (fd: number, pieces: Buffer[], at: number) => number
  ftruncate: (fd: number, length: number) => void
  fchmod: (fd: number, mode: number) => void
  chmod: (path: fs.PathLike, mode: number) => void
  mkdir: (path: fs.PathLike) => void
  symlink: (target: fs.PathLike, path: fs.PathLike) => void
  link: (existing: fs.PathLike, path: fs.PathLike) => void
  rename: (from: fs.PathLike, to: fs.PathLike) => void
  lutimes: (path: fs.PathLike, accessed: number, modified: number) => void
}

export type FileCall = <Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
) => Promise<ReturnType<Calls[Name]>>

/** Always uses the thread pool. For calls that can be slow on any disk. */
export const pooledCall: FileCall = async (name, ...args) =>
  await new Promise((resolve, reject) => {
    const done = (error: Error | null, value: never): void => (error ? reject(error) : resolve(value))
    Reflect.apply(fs[name], fs, [...args, done])
  })

/**
 * Returns a function to await in each iteration of a blocking loop. It periodically yields to the event loop, so that
 * the node stays responsive.
 */
export function pacer(nowMs = (): number => performance.now()): () => Promise<void> | undefined {
  let yieldedAtMs = nowMs()
  const pause = async (): Promise<void> => {
    await yieldToEventLoop()
    yieldedAtMs = nowMs()
  }
  return () => (nowMs() - yieldedAtMs > SLICE_MS ? pause() : undefined)
}

/** Runs `blocking` while the disk is fast, and otherwise `pooled`, which does the same without blocking. */
export type AdaptiveRun = <T>(blocking: () => T, pooled: () => Promise<T>) => Promise<T>

/** Returns an `AdaptiveRun` for one batch of short work on one disk. It blocks until the time budget runs out. */
export function createAdaptiveRun(nowMs = (): number => performance.now()): AdaptiveRun {
  let creditMs = MAX_CREDIT_MS
  const pause = pacer(nowMs)
  return async (blocking, pooled) => {
    creditMs = Math.min(MAX_CREDIT_MS, creditMs + CREDIT_PER_CALL_MS)
    const pausing = creditMs > 0 ? pause() : undefined
    if (pausing !== undefined) await pausing
    // Other calls may have used up the credit during the pause.
    if (creditMs <= 0) return await pooled()
    const startMs = nowMs()
    try {
      return blocking()
    } finally {
      creditMs -= nowMs() - startMs
    }
  }
}

/** Returns a `FileCall` that makes each call with one `AdaptiveRun`. */
export function createAdaptiveFileCall(nowMs?: () => number): FileCall {
  const run = createAdaptiveRun(nowMs)
  return (name, ...args) =>
    run(
      () => Reflect.apply(fs[`${name}Sync`], fs, args) as never,
      () => pooledCall(name, ...args)
    )
}
