/**
 * System calls on many small files. A trip through Node's thread pool costs ten times as much as such a call on a local
 * disk, so they block while the disk is fast. On a slow one, such as a network mount, they go to the pool.
 */
import fs from 'node:fs'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'

/** How often to yield to the event loop. */
const SLICE_MS = 10
/** How long calls may block on average, and how much of that can be saved up for a slow one. */
const CALL_MS = 0.5
const MAX_CREDIT_MS = 100

/** The calls, as `node:fs` has them with and without `Sync`. */
interface Calls {
  open: (path: fs.PathLike, flags: string) => number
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

/** Never blocks. For calls that can take long on any disk. */
export const pooledCall: FileCall = async (name, ...args) =>
  await new Promise((resolve, reject) => {
    const done = (error: Error | null, value: never): void => (error ? reject(error) : resolve(value))
    Reflect.apply(fs[name], fs, [...args, done])
  })

/** For a loop of blocking calls. Await the result in each round, so that the node keeps answering. */
export function pacer(nowMs = (): number => performance.now()): () => Promise<void> | undefined {
  let yieldedAtMs = nowMs()
  const pause = async (): Promise<void> => {
    await yieldToEventLoop()
    yieldedAtMs = nowMs()
  }
  return () => (nowMs() - yieldedAtMs > SLICE_MS ? pause() : undefined)
}

/** For one series of short calls on one disk. */
export function quickCalls(nowMs = (): number => performance.now()): FileCall {
  let creditMs = MAX_CREDIT_MS
  const pause = pacer(nowMs)
  return async (name, ...args) => {
    creditMs = Math.min(MAX_CREDIT_MS, creditMs + CALL_MS)
    if (creditMs <= 0) return await pooledCall(name, ...args)
    await pause()
    const startMs = nowMs()
    try {
      return Reflect.apply(fs[`${name}Sync`], fs, args) as never
    } finally {
      creditMs -= nowMs() - startMs
    }
  }
}
