/** Whether the node runs as root. */
import { lchownSync } from 'node:fs'

export function isRoot(): boolean {
  return process.geteuid?.() === 0
}

/**
 * Changes a file's owner to the job's user, without following symlinks. Does nothing without root, where the job's uid
 * maps to the node's.
 */
export function giveToJob(path: string, uid: number): void {
  if (isRoot()) lchownSync(path, uid, uid)
}
