/** The user that the node runs as. */
import { chownSync } from 'node:fs'

export function isRoot(): boolean {
  return process.geteuid?.() === 0
}

/** Makes a file the job's. Without root it already is: the job's uid is then another name for the node's. */
export function giveToJob(path: string, uid: number): void {
  if (isRoot()) chownSync(path, uid, uid)
}
