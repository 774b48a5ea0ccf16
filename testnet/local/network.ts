/**
 * The network of a local testnet: one network namespace per node, connected by a bridge in a further namespace. Every
 * node has its own address, ports and firewall. The host's network is untouched, and nodes cannot reach it. Nodes
 * attach either directly to the bridge, or to a home network behind a NAT router.
 */
import { existsSync } from 'node:fs'
import { identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { connectCable, type Delays } from './cable.ts'
import { command, ipBatch } from './command.ts'
import { namespaceExists, namespacePath } from './namespaces.ts'
import { killProcess } from './process.ts'
import { createRouter, GATEWAY, type Router, setRate } from './router.ts'

/** Namespace and address of one node. */
export interface NetworkHost {
  namespace: string
  address: string
  /** Index of the router that the node is behind. Without it, the node is on the bridge. */
  router?: number
}

/**
 * A testnet's network. The names of its namespaces contain its id (six hex digits), so that one host can have several
 * testnets.
 */
export interface NetworkPlan {
  id: string
  /** The namespace of the central bridge. */
  bridge: string
  /** Each node's namespace and address, by node index. */
  places: NetworkHost[]
  /**
   * The home routers. If there are any, the bridge stands in for the internet, and its addresses have no common prefix.
   */
  routers?: Router[]
  /** The bandwidth of each uplink to the internet, in each direction. Default: unlimited. */
  rateMbits?: number
  /** Cable delays, keyed by bridge port. */
  delays?: Record<string, Delays>
}

/** Plans a flat network with the given number of nodes. The addresses exist only inside its namespaces. */
export function planNetwork(id: string, nodes: number): NetworkPlan {
  const places = Array.from({ length: nodes }, (_, i) => ({
    namespace: `swt-${id}-n${i}`,
    address: `10.88.${(i + 1) >> 8}.${(i + 1) & 255}`
  }))
  return { id, bridge: `swt-${id}-br`, places }
}

/** Names of all namespaces of a network. */
export function namespacesOf({ bridge, places, routers = [] }: NetworkPlan): string[] {
  return [bridge, ...routers.map(({ namespace }) => namespace), ...places.map(({ namespace }) => namespace)]
}

/**
 * Creates the namespaces and connects them. Callers save the plan first, so that the network can be removed after a
 * crash.
 */
export async function createNetwork(plan: NetworkPlan): Promise<void> {
  await ipBatch(namespacesOf(plan).map((name) => `netns add ${name}`))
  await command('ip', ['-n', plan.bridge, 'link', 'add', 'br0', 'type', 'bridge'])
  await command('ip', ['-n', plan.bridge, 'link', 'set', 'br0', 'up'])
  for (const [i, router] of (plan.routers ?? []).entries()) {
    const port = routerPort(i)
    await connectCable({ bridge: plan.bridge, port, namespace: router.namespace, link: 'wan' }, plan.delays?.[port])
    await createRouter(router)
    if (plan.rateMbits !== undefined) {
      await setRate(plan.bridge, routerPort(i), plan.rateMbits)
      await setRate(router.namespace, 'wan', plan.rateMbits)
    }
  }
  for (const [i, host] of plan.places.entries()) await attachHost(plan, i, host)
}

async function attachHost(plan: NetworkPlan, index: number, host: NetworkHost): Promise<void> {
  const port = hostBridgePort(index)
  const bridge = bridgeOf(plan, host)
  await connectCable({ bridge, port, namespace: host.namespace, link: 'eth0' }, plan.delays?.[port])
  const { prefix, route } = addressingOf(plan, host)
  await command(
    'ip',
    ['-n', host.namespace, '-batch', '-'],
    [`addr add ${host.address}/${prefix} dev eth0`, 'link set eth0 up', 'link set lo up', `route add ${route}`].join(
      '\n'
    ) + '\n'
  )
  if (plan.rateMbits !== undefined && host.router === undefined) {
    await setRate(bridge, port, plan.rateMbits)
    await setRate(host.namespace, 'eth0', plan.rateMbits)
  }
}

function addressingOf(plan: NetworkPlan, host: NetworkHost): { prefix: number; route: string } {
  if (host.router !== undefined) return { prefix: 24, route: `default via ${GATEWAY}` }
  return { prefix: plan.routers === undefined ? 16 : 32, route: 'default dev eth0' }
}

/** The namespace of the bridge that a node attaches to: its router's, or the central one. */
function bridgeOf(plan: NetworkPlan, host: NetworkHost): string {
  return routerOf(plan, host)?.namespace ?? plan.bridge
}

/** The router that a node is behind, if any. */
export function routerOf(plan: NetworkPlan, { router }: NetworkHost): Router | undefined {
  return router === undefined ? undefined : plan.routers?.[router]
}

export const hostBridgePort = (index: number): string => `p${index}`
export const routerPort = (index: number): string => `r${index}`

/** Removes what `createNetwork` created, even if it failed midway. Stop the nodes first. */
export async function destroyNetwork(plan: NetworkPlan): Promise<void> {
  const toDelete = namespacesOf(plan).filter((name) => existsSync(namespacePath(name)))
  if (plan.delays !== undefined && namespaceExists(plan.bridge)) await killDelayProcesses(plan.bridge)
  if (toDelete.length > 0) await ipBatch(toDelete.map((name) => `netns del ${name}`))
}

/** Kills the processes in the bridge's namespace, which are the ones that implement cable delays. */
async function killDelayProcesses(bridge: string): Promise<void> {
  const pids = (await command('ip', ['netns', 'pids', bridge])).split('\n').filter(Boolean)
  for (const id of pids.map((pid) => identifyProcess(Number(pid)))) if (id !== undefined) await killProcess(id)
}

/** Disconnects or reconnects a node, by setting its bridge port down or up. */
export async function setConnected(plan: NetworkPlan, index: number, connected: boolean): Promise<void> {
  const host = plan.places[index]
  const bridge = host === undefined ? plan.bridge : bridgeOf(plan, host)
  await command('ip', ['-n', bridge, 'link', 'set', hostBridgePort(index), connected ? 'up' : 'down'])
}

/**
 * Partitions a group of nodes from the rest of the bridge, or heals the partition. Their links stay up, and they still
 * reach each other.
 */
export async function setUplink(plan: NetworkPlan, indexes: readonly number[], connected: boolean): Promise<void> {
  const island = `island${indexes[0]}`
  const moves = indexes.map((index) => `link set ${hostBridgePort(index)} master ${connected ? 'br0' : island}`)
  const lines = connected ? [...moves, `link del ${island}`] : [`link add ${island} up type bridge`, ...moves]
  await command('ip', ['-n', plan.bridge, '-batch', '-'], `${lines.join('\n')}\n`)
}

/** Disconnects or reconnects a router's internet uplink. The router does not notice, and keeps its NAT mappings. */
export async function setRouterUplink(plan: NetworkPlan, router: number, connected: boolean): Promise<void> {
  await command('ip', ['-n', plan.bridge, 'link', 'set', routerPort(router), connected ? 'up' : 'down'])
}
