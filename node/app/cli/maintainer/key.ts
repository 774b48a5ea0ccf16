/** `swarm maintainer key`: creates a maintainer's signing key, which is separate from any node's key. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { restrictKeyFile, loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { shellWord } from '../../format/text.ts'
import { printJson } from '../../terminal/output.ts'

/** Key files and `--json` output call a maintainer a "keeper". */
export const KEY_FILE = 'swarm-keeper.key'

export async function maintainerKey({ args, output }: Invocation<object>): Promise<void> {
  const file = resolve(args[0] ?? KEY_FILE)
  const isNew = !existsSync(file)
  const { peer } = loadOrCreateIdentity(file)
  restrictKeyFile(file)
  if (output.json) return printJson(output, { keeper: peer, file, isNew })
  output.out.line(peer)
  output.err.line(`${isNew ? 'created a new key; the private key is' : 'the private key is'} in ${shellWord(file)}`)
  if (!isNew) return
  output.err.line('send the line above to the other maintainers; never share the file')
  output.err.line('back up the file in a safe place: if it is lost, the other maintainers must replace your key')
}
