/**
 * Checks whether other users can write to a data folder. They could replace the node's identity, its journal, or the
 * API socket.
 */
import { stat } from 'node:fs/promises'
import { shellWord } from '../text/shell-word.ts'

/** The problem and a command that solves it; undefined if only the owner can write to the folder. */
export async function writableByOthers(dir: string): Promise<{ problem: string; fix: string } | undefined> {
  const { mode } = await stat(dir)
  if ((mode & 0o022) === 0) return undefined
  return {
    problem: `${dir} is writable by other users (mode ${(mode & 0o777).toString(8)}); it holds this node's identity`,
    fix: `chmod go-w ${shellWord(dir)}`
  }
}
