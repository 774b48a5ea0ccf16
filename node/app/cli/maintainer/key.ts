/** `swarm keeper key`: makes the key of a keeper. It has nothing to do with the key of any node. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { closeKeyFile, loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../command/command.ts'
import { shellWord } from '../format/text.ts'
import { printJson } from '../terminal/output.ts'

export const KEY_FILE = 'swarm-keeper.key'

export async function maintainerKey({ args, output }: Invocation<object>): Promise<void> {
  const file = resolve(args[0] ?? KEY_FILE)
  const isNew = !existsSync(file)
  const { peer } = loadOrCreateIdentity(file)
  closeKeyFile(file)
  if (output.json) return printJson(output, { keeper: peer, file, isNew })
  output.out.line(peer)
  output.err.line(`${isNew ? 'this is a new key; its secret part is' : 'the secret part is'} in ${shellWord(file)}`)
  if (!isNew) return
  output.err.line('send the line above to the other keepers, and the file to nobody')
  output.err.line('keep a copy of the file in a safe place: if it is lost, the other keepers have to replace your key')
}
