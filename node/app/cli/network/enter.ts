/** Switches the local node to another network. A node is in one network at a time, so switching restarts it. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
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
import { until } from '../../../machine/privileged/host/wait.ts'
import { listed } from '../../format/units.ts'
import { isRunning, NODE_SHUTDOWN_TIMEOUT_MS, waitForRestart } from '../../connection/node-process.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { decideWhetherToOffer } from './sandbox-consent.ts'

const POLL_MS = 100

/**
 * The network to join. `closed` holds a private network's secret and addresses. If it is omitted, the node's saved
 * secret for this name is used, if any.
 */
export interface NetworkTarget {
  name: string
  closed?: ClosedNetwork | undefined
  /** Runs after the network is saved, and before the node enters it. Returns a function that undoes it. */
  prepare?: () => () => void
}

/**
 * Ensures that the node is running in this network, and saves the choice for later starts.
 * @throws CliError with a hint if that is not possible now. Nothing is changed in that case.
 */
export async function enterNetwork(invocation: Invocation<object>, target: NetworkTarget): Promise<ApiClient> {
  return await tryNetwork(invocation, target, async (client) => client)
}

/** Like `enterNetwork`, but if `attempt` fails, the node returns to the network that it was in. */
export async function tryNetwork<T>(
  invocation: Invocation<object>,
  target: NetworkTarget,
  attempt: (client: ApiClient) => Promise<T>
): Promise<T> {
  const { client, goBack } = await switchNetwork(invocation, target)
  try {
    return await attempt(client)
  } catch (error) {
    await goBack().catch((cause: Error) =>
      warn(invocation.output.err, `the node is still in ${target.name}: ${cause.message}`)
    )
    throw error
  }
}

async function switchNetwork(
  invocation: Invocation<object>,
  target: NetworkTarget
): Promise<{ client: ApiClient; goBack: () => Promise<void> }> {
  const { flags, env, output } = invocation
  const { name } = target
  const node = await findNode(flags, env)
  if (node.config.network !== name && node.sources.network === 'environment')
    throw new UsageError(
      `SWARM_NETWORK is set to another network: ${node.config.network}`,
      'run `unset SWARM_NETWORK`, then repeat the command'
    )
  if (!(await isAlive(node.socket))) {
    const undo = saveNetworkChoice(node.dataDir, target, output.err)
    const start = async (): Promise<ApiClient> => {
      const offers = await decideWhetherToOffer(node, invocation)
      return await ensureNode(await findNode(flags, env), invocation, { offers })
    }
    const client = await start().catch((error: unknown) => {
      undo()
      throw error
    })
    const goBack = async (): Promise<void> => {
      const { pid } = await responseJson(client.status.$get())
      await responseJson(client.shutdown.$post({ json: { force: false } }))
      await until(() => !isRunning(pid), NODE_SHUTDOWN_TIMEOUT_MS, POLL_MS)
      undo()
      output.err.line(`the node is stopped again, and stays in the network ${node.config.network}`)
    }
    return { client, goBack }
  }
  const client = apiClient(node.socket)
  const status = await responseJson(client.status.$get())
  // A node reads an invitation's addresses only at startup, so restart a node that has no peers to try the new ones.
  const needsNewAddresses = target.closed !== undefined && status.connectedPeers === 0
  const { credential, ...withoutCredential } = target.closed ?? { addresses: [] }
  const isMember = status.membership?.role === 'member' && status.membership.id === target.closed?.id
  // It also reads an invitation to a managed network only at startup. A member leaves one unused.
  if (isInNetwork(status, node.dataDir, target) && (credential === undefined ? !needsNewAddresses : isMember)) {
    const undo = saveNetworkChoice(node.dataDir, { ...target, closed: target.closed && withoutCredential }, output.err)
    return { client, goBack: async () => undo() }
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
  const restarted = await waitForRestart(client, status, backgroundLog(node.dataDir))
  const goBack = async (): Promise<void> => {
    undoNetworkChoice()
    output.err.line(`restarting the node in the network that it was in, ${status.network}`)
    await responseJson(client.shutdown.$post({ json: { force: false, restart: true } }))
    await waitForRestart(client, restarted, backgroundLog(node.dataDir))
  }
  return { client, goBack }
}

/**
 * Whether the node is in this network, and not in another with the same name but a different secret. `networkMark` is
 * the fingerprint of the secret that the node uses.
 */
export function isInNetwork(status: NodeStatus, dataDir: string, { name, closed }: NetworkTarget): boolean {
  const network = closed ?? knownNetwork(dataDir, name)
  if (status.network !== name) return false
  if (network?.id !== undefined) return status.membership?.id === network.id
  return status.networkMark === (network && networkFingerprintOf(network))
}

/** Saves the network for the node's next start. Returns a function that undoes this. */
function saveNetworkChoice(dataDir: string, { name, closed, prepare }: NetworkTarget, err: Sink): () => void {
  const previousNetwork = readConfigFile(configFileOf(dataDir))['network'] as string | undefined
  const peers = join(dataDir, `peers-${name}`)
  const isNew = closed !== undefined && !existsSync(peers)
  const saved = closed && saveNetworkSecret(dataDir, name, closed)
  let undoPrepare: (() => void) | undefined
  try {
    undoPrepare = prepare?.()
    if (previousNetwork !== name) chooseNetwork(dataDir, name)
  } catch (error) {
    undoPrepare?.()
    saved?.undo()
    throw error
  }
  if (saved?.replaced !== undefined)
    err.line(
      `this node had a different secret for ${name} and has kept it; to switch back: swarm join ${saved.replaced}`
    )
  return () => {
    undoPrepare?.()
    saved?.undo()
    chooseNetwork(dataDir, previousNetwork)
    // A start would take this directory for the trace of a lost secret.
    if (isNew) rmSync(peers, { recursive: true, force: true })
  }
}

/** @throws CliError if the node cannot restart in another network now */
async function checkCanSwitch(client: ApiClient, status: NodeStatus, name: string, nodeFlags: string): Promise<void> {
  const { network, installed, provider, activeJobs } = status
  const { settings } = await responseJson(client.settings.$get())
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
