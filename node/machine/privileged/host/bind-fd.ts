/**
 * Cached output of `bwrap --help`, which shows whether it can mount a file descriptor. Version 0.10 added that, and
 * distributions have backported it.
 */
import { runUnchecked } from './command.ts'

let bwrapHelp: Promise<string> | undefined

/** Why this host's bubblewrap cannot confine a node, or undefined if it can. Rejects with `missing-tool`. */
export async function bindFdProblem(): Promise<string | undefined> {
  bwrapHelp ??= runUnchecked(['bwrap', '--help']).then(
    ({ stdout }) => stdout,
    (error: unknown) => {
      bwrapHelp = undefined
      throw error
    }
  )
  if ((await bwrapHelp).includes('--ro-bind-fd')) return undefined
  return 'this bubblewrap has no --bind-fd; update it: apt-get install bubblewrap'
}
