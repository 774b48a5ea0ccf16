/** The user that the node runs as. */
import { lchownSync } from 'node:fs'

export function isRoot(): boolean {
  return process.geteuid?.() === 0
}

/** Makes a file the job's, and never a link's target. Without root it already is: the job's uid is then another name for the node's. */
export function giveToJob(path: string, uid: number): void {
  if (isRoot()) lchownSync(path, uid, uid)
}
