/** Whether bubblewrap can mount a descriptor. It can from 0.10 on, and distributions have added that to older versions. */
import { runAny } from './command.ts'

let help: Promise<string> | undefined

/** Why no node can be confined with this host's bubblewrap, or undefined. Rejects with `missing-tool`. */
export async function bindFdProblem(): Promise<string | undefined> {
  help ??= runAny(['bwrap', '--help']).then(
    ({ stdout }) => stdout,
    (error: unknown) => {
      help = undefined
      throw error
    }
  )
  if ((await help).includes('--ro-bind-fd')) return undefined
  return 'this bubblewrap has no --bind-fd; update it: apt-get install bubblewrap'
}
