/**
 * An inter-process lock: a file that contains its holder's pid. If that process has exited, another one takes over the
 * lock.
 */
import { mkdir, open, readFile, rm, stat, utimes } from 'node:fs/promises'
import { uptime } from 'node:os'
import { dirname } from 'node:path'
import { setTimeout as wait } from 'node:timers/promises'

/** A lock whose file has not been touched for this long is taken over. An installation takes about 20 s. */
const STALE_MS = 15 * 60_000
const RETRY_MS = 5
const MAX_RETRY_MS = 300
/** How long an empty lock file counts as held, since its holder is about to write the pid. */
const EMPTY_FILE_MS = 5_000
/** How often the holder touches the file. */
const TOUCH_MS = 60_000

/**
 * Runs `work` while holding the lock at `path`. The lock only avoids duplicate work: `work` must be correct even if two
 * processes run it at once, which can briefly happen when a dead process's lock is taken over.
 * @param onWait called once with the holder's pid if another process has the lock
 * @param signal aborts waiting for the lock, but does not abort `work`
 */
export async function withFileLock<T>(
  path: string,
  work: () => Promise<T>,
  onWait: (pid: number) => void,
  signal?: AbortSignal
): Promise<T> {
  await mkdir(dirname(path), { recursive: true })
  let isWaiting = false
  let waitMs = RETRY_MS
  signal?.throwIfAborted()
  while (!(await tryAcquire(path))) {
    const pid = await holderPid(path)
    if (pid === undefined) {
      await rm(path, { force: true })
      continue
    }
    if (!isWaiting) onWait(pid)
    isWaiting = true
    await wait(waitMs)
    signal?.throwIfAborted()
    waitMs = Math.min(MAX_RETRY_MS, waitMs * 2)
  }
  using _ = setInterval(() => void touch(path), TOUCH_MS).unref()
  try {
    return await work()
  } finally {
    await rm(path, { force: true })
  }
}

/** Shows that the holder still needs the lock. */
async function touch(path: string): Promise<void> {
  const now = new Date()
  await utimes(path, now, now).catch(() => {})
}

async function tryAcquire(path: string): Promise<boolean> {
  try {
    const file = await open(path, 'wx', 0o644)
    await file.writeFile(String(process.pid))
    await file.close()
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/** The pid of the lock's holder, or 0 if it is not known yet. Undefined if the lock is stale. */
async function holderPid(path: string): Promise<number | undefined> {
  try {
    const [text, { mtimeMs }] = await Promise.all([readFile(path, 'utf8'), stat(path)])
    const ageMs = Date.now() - mtimeMs
    // A lock can outlast a power loss, after which its pid belongs to another process.
    if (ageMs > Math.min(STALE_MS, uptime() * 1000)) return undefined
    if (text === '') return ageMs < EMPTY_FILE_MS ? 0 : undefined
    return isCreatorAlive(Number(text), mtimeMs) ? Number(text) : undefined
  } catch (error) {
    // The lock was just released. If this counted as stale, the caller would remove the file of the next holder.
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? 0 : undefined
  }
}

/**
 * Whether the process with this pid that created a file at `createdAtMs` is alive. In a container, an earlier process
 * may have had the same pid as this one.
 */
export function isCreatorAlive(pid: number, createdAtMs: number): boolean {
  return isAlive(pid) && (pid !== process.pid || createdAtMs >= performance.timeOrigin)
}

/** Whether a process with this pid exists, even one of another user. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}
