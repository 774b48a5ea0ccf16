/** Switches the local node to another network. A node is in one network at a time, so switching restarts it. */
import { configFileOf, readConfigFile } from '../../../core/config/index.ts'
import {
  chooseNetwork,
  type ClosedNetwork,
  saveNetworkSecret,
  knownNetwork,
  networkFingerprintOf
} from '../../../core/networks/networks.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { responseJson, type ApiClient, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import { ensureNode } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { backgroundLog, findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { listed } from '../../format/units.ts'
import { waitForRestart } from '../../connection/node-process.ts'
import type { Sink } from '../../terminal/output.ts'
import { decideWhetherToOffer } from './sandbox-consent.ts'

/**
 * The network to join. `closed` holds a private network's secret and addresses. If it is omitted, the node's saved
 * secret for this name is used, if any.
 */
export interface NetworkTarget {
  name: string
  closed?: ClosedNetwork | undefined
}

/**
 * Ensures that the node is running in this network, and saves the choice for later starts.
 * @throws CliError with a hint if that is not possible now. Nothing is changed in that case.
 */
export async function enterNetwork(invocation: Invocation<object>, target: NetworkTarget): Promise<ApiClient> {
  const { flags, env, output } = invocation
  const { name } = target
  const node = await findNode(flags, env)
  if (node.config.network !== name && node.sources.network === 'environment')
    throw new UsageError(
      `SWARM_NETWORK is set to another network: ${node.config.network}`,
      'run `unset SWARM_NETWORK`, then repeat the command'
    )
  if (!(await isAlive(node.socket))) {
    saveNetworkChoice(node.dataDir, target, output.err)
    const offers = await decideWhetherToOffer(node, invocation)
    return await ensureNode(await findNode(flags, env), invocation, { offers })
  }
  const client = apiClient(node.socket)
  const status = await responseJson(client.status.$get())
  // A node reads an invitation's addresses only at startup, so restart a node that has no peers to try the new ones.
  const needsNewAddresses = target.closed !== undefined && status.connectedPeers === 0
  if (isInNetwork(status, node.dataDir, target) && !needsNewAddresses) {
    saveNetworkChoice(node.dataDir, target, output.err)
    return client
  }
  await checkCanSwitch(client, status, name, nodeSelectionFlags(flags))
  const undoNetworkChoice = saveNetworkChoice(node.dataDir, target, output.err)
  output.err.line(`restarting the node in the network ${name}`)
  try {
    await responseJson(client.shutdown.$post({ json: { force: false, restart: true } }))
  } catch (error) {
    // A job may have arrived in the meantime. Undo the change, so that the next start does not leave that job's
    // network.
    undoNetworkChoice()
    throw error
  }
  await waitForRestart(client, status, backgroundLog(node.dataDir))
  return client
}

/**
 * Whether the node is in this network, and not in another with the same name but a different secret. `networkMark` is
 * the fingerprint of the secret that the node uses.
 */
export function isInNetwork(status: NodeStatus, dataDir: string, { name, closed }: NetworkTarget): boolean {
  const { secret } = closed ?? knownNetwork(dataDir, name) ?? {}
  return status.network === name && status.networkMark === (secret && networkFingerprintOf(secret))
}

/** Saves the network for the node's next start. Returns a function that undoes this. */
function saveNetworkChoice(dataDir: string, { name, closed }: NetworkTarget, err: Sink): () => void {
  const previousNetwork = readConfigFile(configFileOf(dataDir))['network'] as string | undefined
  const saved = closed && saveNetworkSecret(dataDir, name, closed)
  try {
    if (previousNetwork !== name) chooseNetwork(dataDir, name)
  } catch (error) {
    saved?.undo()
    throw error
  }
  if (saved?.replaced !== undefined)
    err.line(
      `this node had a different secret for ${name} and has kept it; to switch back: swarm join ${saved.replaced}`
    )
  return () => {
    saved?.undo()
    chooseNetwork(dataDir, previousNetwork)
  }
}

/** @throws CliError if the node cannot restart in another network now */
async function checkCanSwitch(client: ApiClient, status: NodeStatus, name: string, nodeFlags: string): Promise<void> {
  const { network, installed, provider, activeJobs } = status
  const { settings } = await responseJson(client.settings.$get()).catch(() => ({ settings: [] }))
  // The running node's flags and environment variables override config.json, even after it restarts itself.
  const override = settings.find(
    ({ key, source }) => key === 'network' && (source === 'flag' || source === 'environment')
  )
  const isFixed = override !== undefined && override.value !== name
  if (isFixed || installed === undefined)
    throw internalError(
      'ERR_NETWORK_FIXED',
      `the running node ${isFixed ? `was started for the network ${network} (${override.source === 'flag' ? '--network' : 'SWARM_NETWORK'})` : 'cannot restart itself'}, so it stays in that network`,
      `stop it (swarm stop${nodeFlags}), then repeat this command, which restarts it`
    )
  const jobs = [...new Set([...provider.leases.map(({ job }) => job), ...activeJobs])]
  if (jobs.length > 0)
    throw internalError(
      'ERR_NETWORK_BUSY',
      `running jobs need the network ${network}: ${listed(jobs)}; the node stays in it`,
      'repeat this command when they have finished'
    )
}
