/** `swarm key`: shows whose key this node has. `swarm key new` gives it another one and keeps everything else. */
import { existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { isAlive } from '../../http/socket.ts'
import { loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { sweepHost } from '../../../jobs/running/host/sweep.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode, placeFlags } from '../../connection/connect.ts'
import { internalError } from '../../command/errors.ts'
import { printJson } from '../../terminal/output.ts'
import { damageOf, keepCopy, recoverAll } from '../../../core/disk/last-good.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'
import { forgetOwnerName, excludeConfinedNode } from '../../setup/confinement.ts'

/** The file of the key in the data folder. */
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

/** Jobs, data sets, settings and receipts stay. Others know this node by its key, so its owner may have to tell them. */
export async function newKey({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir, socket } = await findNode(flags, env)
  await excludeConfinedNode(dataDir)
  if (await isAlive(socket))
    throw internalError(
      'ERR_NODE_RUNNING',
      'the node is running and its key is in use',
      `swarm stop${placeFlags(flags)}`
    )
  const file = join(dataDir, KEY_FILE)
  checkOwnership(dataDir)
  recoverAll(dataDir)
  const before = existsSync(file) ? loadOrCreateIdentity(file).peer : undefined
  // What jobs left on this host is named after the old key.
  if (before !== undefined && process.platform === 'linux')
    await sweepHost(dataDir).catch((error: Error) =>
      output.err.line(`could not clean up after jobs on this host: ${error.message}`)
    )
  const kept = before === undefined ? undefined : join(dataDir, `identity-${before.slice(-8)}.key`)
  if (kept !== undefined) renameSync(file, kept)
  const { peer } = loadOrCreateIdentity(file)
  keepCopy(file)
  forgetOwnerName(dataDir)
  if (output.json) return printJson(output, { peer, before, kept })
  output.out.line(`this node is now ${peer}`)
  if (kept === undefined) return
  output.out.line(`the key of ${before} is kept in ${kept}; jobs, datasets and settings are unchanged`)
  output.out.line('providers with an allowlist must add the new peer ID')
}
