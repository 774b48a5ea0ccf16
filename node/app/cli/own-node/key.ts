/** `swarm key` shows this node's peer ID. `swarm key new` replaces its identity key and keeps all other state. */
import { existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { isAlive } from '../../http/socket.ts'
import { loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { sweepHost } from '../../../jobs/running/host/sweep.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { internalError } from '../../command/errors.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { damageOf, updateLastGoodCopy, recoverAll } from '../../../core/state/last-good.ts'
import { knownNetwork } from '../../../core/networks/networks.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'
import { forgetOwnerName, excludeConfinedNode } from '../../setup/confinement.ts'

const KEY_FILE = 'identity.key'

export async function showKey({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const file = join((await findNode(flags, env)).dataDir, KEY_FILE)
  if (!existsSync(file))
    throw internalError('ERR_NO_KEY', `there is no key in ${file} yet`, 'create one with: swarm start')
  if (damageOf(file)?.copy !== undefined)
    throw internalError('ERR_IDENTITY', `${file} is damaged`, 'restore its last good copy with: swarm start')
  const { peer } = loadOrCreateIdentity(file)
  if (output.json) return printJson(output, { peer, file })
  output.out.line(`${peer}  ${file}`)
}

/**
 * Jobs, datasets, settings and receipts are kept. The peer ID changes, so the owner may have to pass the new one to
 * others.
 */
export async function newKey({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir, socket, config } = await findNode(flags, env)
  await excludeConfinedNode(dataDir)
  if (await isAlive(socket))
    throw internalError(
      'ERR_NODE_RUNNING',
      'the node is running and its key is in use',
      `swarm stop${nodeSelectionFlags(flags)}`
    )
  const file = join(dataDir, KEY_FILE)
  checkOwnership(dataDir)
  recoverAll(dataDir)
  const isManaged = knownNetwork(dataDir, config.network)?.id !== undefined
  const oldPeer = existsSync(file) ? loadOrCreateIdentity(file).peer : undefined
  // Clean up first: the host resources that jobs left behind are named after the old key.
  if (oldPeer !== undefined && process.platform === 'linux')
    await sweepHost(dataDir).catch((error: Error) =>
      output.err.line(`could not clean up after jobs on this host: ${error.message}`)
    )
  const oldKeyFile = oldPeer === undefined ? undefined : join(dataDir, `identity-${oldPeer.slice(-8)}.key`)
  if (oldKeyFile !== undefined) renameSync(file, oldKeyFile)
  const { peer } = loadOrCreateIdentity(file)
  updateLastGoodCopy(file)
  forgetOwnerName(dataDir)
  if (isManaged && oldPeer !== undefined)
    warn(
      output.err,
      `only the old key is a member of ${config.network}. Ask an admin for a new invitation and, unless another machine keeps that key, to run: swarm network remove ${oldPeer}`
    )
  if (output.json) return printJson(output, { peer, before: oldPeer, kept: oldKeyFile })
  output.out.line(`this node is now ${peer}`)
  if (oldKeyFile === undefined) return
  output.out.line(`the key of ${oldPeer} is kept in ${oldKeyFile}; jobs, datasets and settings are unchanged`)
  output.out.line('providers with an allowlist must add the new peer ID')
}
