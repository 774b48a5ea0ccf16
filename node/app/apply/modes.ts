/** Turns the mode that a file has in a job into the one that the local run would have given it. */
import type { EntryType } from '../../files/tree/disk.ts'

/** Jobs run with the umask 022. A mode that is stricter than that was the program's choice. */
export function beforeUmask(mode: number): number {
  return (mode & 0o755) | ((mode & 0o644) === 0o644 ? 0o022 : 0)
}

/**
 * A job gets each entry with the mode 644 or 755, so the user's entry changes as the job's has: it loses the rights that
 * the job took away, and becomes executable for those who may read it. Only a directory keeps its setgid and sticky bits.
 * @param before the mode of the user's entry, and `submitted` the one that it had when it was sent
 */
export function modeAfter(
  { mode, type }: { mode: number; type: EntryType },
  before: number,
  umask: number,
  submitted = before
): number {
  const isFolder = type === 'folder'
  const sent = isFolder || (submitted & 0o100) !== 0 ? 0o755 : 0o644
  const kept = before & (beforeUmask(mode) | (isFolder ? 0o3000 : 0) | ((mode & 0o755) === sent ? 0o777 : 0))
  return kept | (mode & ~sent & ~umask & ((kept & 0o444) >> 2))
}
