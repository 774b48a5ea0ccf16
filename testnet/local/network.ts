/**
 * The network of a local testnet: a network namespace for each node, and a bridge between them in another one. Every
 * node has its own address, ports and firewall. The host's network is not touched, and nodes cannot reach it. Nodes are
 * either all on the bridge, or some of them are at homes, behind routers.
 */
import { identify } from '../../node/machine/privileged/host/process-table.ts'
import { connectCable, type Delays } from './cable.ts'
import { command, ipBatch } from './command.ts'
import { killProcess } from './process.ts'
import { createRouter, GATEWAY, type Router, setRate } from './router.ts'

/** Namespace and address of one node. */
export interface Place {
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
  bridge: string
  places: Place[]
  /** Routers of homes. If there are some, the bridge is the internet, and its addresses have no common prefix. */
  routers?: Router[]
  /** Rate of each line to the internet, both ways. Default: as fast as the machine is. */
  rateMbits?: number
  /** What the cable at a port of the bridge holds back. */
  delays?: Record<string, Delays>
}

/** Plans the network of so many nodes. The addresses exist only inside its namespaces. */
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

/** Makes the namespaces and connects them. Callers save the plan first, so that it can be removed after a crash. */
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
  for (const [i, place] of plan.places.entries()) await join(plan, i, place)
}

async function join(plan: NetworkPlan, index: number, place: Place): Promise<void> {
  const port = placePort(index)
  const bridge = bridgeOf(plan, place)
  await connectCable({ bridge, port, namespace: place.namespace, link: 'eth0' }, plan.delays?.[port])
  const { prefix, route } = linkOf(plan, place)
  await command(
    'ip',
    ['-n', place.namespace, '-batch', '-'],
    [`addr add ${place.address}/${prefix} dev eth0`, 'link set eth0 up', 'link set lo up', `route add ${route}`].join(
      '\n'
    ) + '\n'
  )
  if (plan.rateMbits !== undefined && place.router === undefined) {
    await setRate(bridge, port, plan.rateMbits)
    await setRate(place.namespace, 'eth0', plan.rateMbits)
  }
}

function linkOf(plan: NetworkPlan, place: Place): { prefix: number; route: string } {
  if (place.router !== undefined) return { prefix: 24, route: `default via ${GATEWAY}` }
  return { prefix: plan.routers === undefined ? 16 : 32, route: 'default dev eth0' }
}

/** The namespace with the bridge that a node is connected to: that of its router, or the one between all. */
function bridgeOf(plan: NetworkPlan, place: Place): string {
  return routerOf(plan, place)?.namespace ?? plan.bridge
}

/** The router that a node is behind, if any. */
export function routerOf(plan: NetworkPlan, { router }: Place): Router | undefined {
  return router === undefined ? undefined : plan.routers?.[router]
}

export const placePort = (index: number): string => `p${index}`
export const routerPort = (index: number): string => `r${index}`

/** Removes what `createNetwork` made, also if it made only a part. End the nodes first. */
export async function destroyNetwork(plan: NetworkPlan): Promise<void> {
  const present = new Set((await command('ip', ['netns', 'list'])).split('\n').map((line) => line.split(' ')[0]))
  const mine = namespacesOf(plan).filter((name) => present.has(name))
  if (plan.delays !== undefined && present.has(plan.bridge)) await endCables(plan.bridge)
  if (mine.length > 0) await ipBatch(mine.map((name) => `netns del ${name}`))
}

/** Ends the processes in the bridge's namespace, which are those of cables with a delay. */
async function endCables(bridge: string): Promise<void> {
  const pids = (await command('ip', ['netns', 'pids', bridge])).split('\n').filter(Boolean)
  for (const id of pids.map((pid) => identify(Number(pid)))) if (id !== undefined) await killProcess(id)
}

/** Cuts a node off by its port on the bridge, or connects it again. */
export async function setConnected(plan: NetworkPlan, index: number, connected: boolean): Promise<void> {
  const place = plan.places[index]
  const bridge = place === undefined ? plan.bridge : bridgeOf(plan, place)
  await command('ip', ['-n', bridge, 'link', 'set', placePort(index), connected ? 'up' : 'down'])
}

/** Cuts the uplink of some nodes on the bridge, or repairs it. They keep their carrier and still reach each other. */
export async function setUplink(plan: NetworkPlan, indexes: readonly number[], connected: boolean): Promise<void> {
  const island = `island${indexes[0]}`
  const moves = indexes.map((index) => `link set ${placePort(index)} master ${connected ? 'br0' : island}`)
  const lines = connected ? [...moves, `link del ${island}`] : [`link add ${island} up type bridge`, ...moves]
  await command('ip', ['-n', plan.bridge, '-batch', '-'], `${lines.join('\n')}\n`)
}

/** Cuts the line between a router and the internet, or repairs it. The router notices nothing and keeps its mappings. */
export async function setLine(plan: NetworkPlan, router: number, connected: boolean): Promise<void> {
  await command('ip', ['-n', plan.bridge, 'link', 'set', routerPort(router), connected ? 'up' : 'down'])
}
