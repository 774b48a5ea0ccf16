/**
 * Founds a managed network in three steps: it saves the network's ID, writes the recovery key, and has the node sign the
 * charter. After an interruption, the saved ID shows whether a key file is this founding's, so the command can go on.
 */
import { type ClosedNetwork, knownNetwork } from '../../../core/networks/networks.ts'
import { networkKeysOf } from '../../../network/members/keys.ts'
import { loadMemberList } from '../../../network/members/store.ts'
import { createVerify } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { responseJson } from '../../http/client.ts'
import { printJson } from '../../terminal/output.ts'
import { enterNetwork } from './enter.ts'
import {
  earlierKeyFile,
  type FounderFlags,
  founderName,
  newKeyFile,
  type RecoveryKeyFile,
  recoveryKeyNote
} from './founder.ts'
import { hasPublicNode, printLanOnlyNote } from './public-node.ts'
import { askToShowName } from './shown-name.ts'

export interface Founding {
  closed: ClosedNetwork
  keyFile: RecoveryKeyFile
}

/** A command may also be interrupted after its last step, so a founding counts as over only once somebody is invited. */
export function interruptedFounding(
  { flags, env }: Invocation<FounderFlags>,
  dataDir: string,
  network: string
): Founding | undefined {
  const closed = knownNetwork(dataDir, network)
  if (closed?.id === undefined) return undefined
  const { admits, invites } = loadMemberList(dataDir, networkKeysOf(closed.id, createVerify())).roll
  if (admits.size > 1 || invites.size > 0) return undefined
  const keyFile = earlierKeyFile(network, flags, env)
  return keyFile?.id === closed.id ? { closed, keyFile } : undefined
}

export async function foundNetwork(
  invocation: Invocation<FounderFlags>,
  network: string,
  interrupted: Founding | undefined
): Promise<void> {
  const { flags, env, output } = invocation
  const wantedName = founderName(flags, env)
  const keyFile = interrupted?.keyFile ?? newKeyFile(network, flags, env)
  const { id, recoveryKey, file, write } = keyFile
  if (interrupted !== undefined)
    output.err.line(`an earlier command began to create ${network}; continuing with its key`)
  const closed = interrupted?.closed ?? { id, credential: {}, addresses: [] }
  const client = await enterNetwork(invocation, { name: network, closed, prepare: write })
  const status = await responseJson(client.status.$get())
  const name = status.membership?.name ?? wantedName
  // After a failure the key stays, because the node may have signed the charter all the same.
  if (status.membership?.role !== 'member')
    await responseJson(client.network.charter.$post({ json: { recoveryKey, name, members: [] } }))
  if (output.json) return printJson(output, { network, id, name, keyFile: file, hasPublicNode: hasPublicNode(status) })
  output.err.line(
    `you, ${name}, are the admin of the managed network ${network}; invite others: swarm network invite NAME`
  )
  output.err.line(recoveryKeyNote(keyFile))
  printLanOnlyNote(output.err, status)
  await askToShowName(invocation)
}
