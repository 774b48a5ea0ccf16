/** Watches a file for changes. */
import { type FSWatcher, watch } from 'node:fs'

/** File system events can be lost, so `onChange` is also called at this interval. */
const CHECK_EVERY_MS = 2000

/**
 * Calls `onChange` after each change to a file, and also every two seconds. That polling is the fallback if other
 * programs have used up the user's limit of file watches. Returns a function that stops watching.
 */
export function watchFile(path: string, onChange: () => void): () => void {
  const timer = setInterval(onChange, CHECK_EVERY_MS)
  let watcher: FSWatcher | undefined
  try {
    watcher = watch(path, onChange).on('error', () => {})
  } catch {}
  return () => {
    clearInterval(timer)
    watcher?.close()
  }
}
