/** Takes this machine's node into another network. A node is in one at a time, and starts again for that. */
import { configFileOf, readConfigFile } from '../../../core/config/index.ts'
import {
  chooseNetwork,
  type ClosedNetwork,
  keepNetwork,
  knownNetwork,
  markOf
} from '../../../core/networks/networks.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { answer, type ApiClient, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { ensureNode } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { backgroundLog, findNode, placeFlags } from '../../connection/connect.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { listed } from '../../format/units.ts'
import { newStatus } from '../../connection/node-process.ts'
import type { Sink } from '../../terminal/output.ts'
import { offersMachine } from './sandbox-consent.ts'

/** A network to enter. Without `closed`, the secret counts that the node has for this name, if it has one. */
export interface Target {
  name: string
  closed?: ClosedNetwork | undefined
}

/**
 * Ends with a running node in this network, also at later starts.
 * @throws CliError if that is not possible now, with what to type. Nothing has changed then.
 */
export async function enterNetwork(invocation: Invocation<object>, target: Target): Promise<ApiClient> {
  const { flags, env, output } = invocation
  const { name } = target
  const place = await findNode(flags, env)
  if (place.config.network !== name && place.sources.network === 'environment')
    throw new UsageError(
      `SWARM_NETWORK is set to another network: ${place.config.network}`,
      'run `unset SWARM_NETWORK`, then repeat the command'
    )
  if (!(await isAlive(place.socket))) {
    keep(place.dataDir, target, output.err)
    const offers = await offersMachine(place, invocation)
    return await ensureNode(await findNode(flags, env), invocation, { offers })
  }
  const client = apiClient(place.socket)
  const status = await answer(client.status.$get())
  // A node reads the addresses of an invitation when it starts, and one that is alone needs those of a new text.
  const isAlone = target.closed !== undefined && status.connectedPeers === 0
  if (isIn(status, place.dataDir, target) && !isAlone) {
    keep(place.dataDir, target, output.err)
    return client
  }
  await checkFree(client, status, name, placeFlags(flags))
  const restore = keep(place.dataDir, target, output.err)
  output.err.line(`restarting the node in the network ${name}`)
  try {
    await answer(client.shutdown.$post({ json: { force: false, restart: true } }))
  } catch (error) {
    // A job has come in the meantime. The node's next start must not lead it away from there.
    restore()
    throw error
  }
  await newStatus(client, status, backgroundLog(place.dataDir))
  return client
}

/** Whether a node is in this network, and not in another one of the same name. */
export function isIn(status: NodeStatus, dataDir: string, { name, closed }: Target): boolean {
  const { secret } = closed ?? knownNetwork(dataDir, name) ?? {}
  return status.network === name && status.networkMark === (secret && markOf(secret))
}

/** Keeps the network for the next start of the node. Returns what takes that back. */
function keep(dataDir: string, { name, closed }: Target, err: Sink): () => void {
  const network = readConfigFile(configFileOf(dataDir))['network'] as string | undefined
  const kept = closed && keepNetwork(dataDir, name, closed)
  try {
    if (network !== name) chooseNetwork(dataDir, name)
  } catch (error) {
    kept?.undo()
    throw error
  }
  if (kept?.replaced !== undefined)
    err.line(
      `this node had a different secret for ${name} and has kept it; to switch back: swarm join ${kept.replaced}`
    )
  return () => {
    kept?.undo()
    chooseNetwork(dataDir, network)
  }
}

/** @throws CliError if the node cannot start again in another network now */
async function checkFree(client: ApiClient, status: NodeStatus, name: string, where: string): Promise<void> {
  const { network, installed, provider, activeJobs } = status
  const { settings } = await answer(client.settings.$get()).catch(() => ({ settings: [] }))
  // Flags and variables of the running node count before config.json, also when it starts again.
  const given = settings.find(({ key, source }) => key === 'network' && (source === 'flag' || source === 'environment'))
  const isFixed = given !== undefined && given.value !== name
  if (isFixed || installed === undefined)
    throw internalError(
      'ERR_NETWORK_FIXED',
      `the running node ${isFixed ? `was started for the network ${network} (${given.source === 'flag' ? '--network' : 'SWARM_NETWORK'})` : 'cannot restart itself'}, so it stays in that network`,
      `stop it (swarm stop${where}), then repeat this command, which restarts it`
    )
  const jobs = [...new Set([...provider.leases.map(({ job }) => job), ...activeJobs])]
  if (jobs.length > 0)
    throw internalError(
      'ERR_NETWORK_BUSY',
      `running jobs need the network ${network}: ${listed(jobs)}; the node stays in it`,
      'repeat this command when they have finished'
    )
}
