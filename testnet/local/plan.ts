/** Plans a testnet from a seed, before anything is made. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import { createRng } from '../../protocol/rng.ts'
import { type NatMix, natsOf, planHomes } from './homes-plan.ts'
import { type NetworkPlan, planNetwork } from './network.ts'
import { TestnetError } from './command.ts'

/** What a testnet should have. */
export interface TestnetOptions {
  /** Folder that holds the testnet's state, data folders and logs. */
  dir: string
  providers: number
  requesters: number
  seed: number
  /** Takes the testnet down when this process ends, even if it is killed. Default: false. */
  isTemporary?: boolean
  /** CPU cores that each provider offers. Default: 1. */
  cpus?: number
  /** Memory that each provider offers. Default: 2,048 MiB, so that several providers fit on a laptop. */
  memoryMib?: number
  /** More settings of a node, such as `SWARM_CLAIM_GPUS`. */
  env?: (index: number, role: Role) => Record<string, string>
  /** The entry point of the command `swarm` that a node runs, such as that of a release. Default: this version's. */
  main?: (index: number, role: Role) => string | undefined
  /** Called with all nodes before the first one starts. It may change their `env`, and start other programs beside them. */
  prepare?: (nodes: readonly NodePlan[], dir: string) => Promise<void>
  /** Puts each provider and requester behind a router of its own. By default all nodes are in one private network. */
  homes?: HomeOptions
}

/** A network whose nodes are at homes and meet through public nodes. */
export interface HomeOptions {
  nat: NatMix
  /** Providers behind the same router. Default: 1. */
  perHome?: number
  /** Public nodes that offer nothing and that all others join through. Default: 2. */
  meetingPoints?: number
  /** Rate of each line to the internet, both ways. Default: as fast as the machine is. */
  rateMbits?: number
  /** One-way delay between two lines, as in `HomesOptions`. */
  delayMs?: (line: number, other: number) => number
}

export type Role = 'provider' | 'requester' | 'meeting-point'

/** The plan of one node. */
export interface NodePlan {
  index: number
  role: Role
  name: string
  namespace: string
  address: string
  dataDir: string
  env: Record<string, string>
  /** The entry point of the command `swarm`, if it is not that of this version. */
  main?: string
}

/** The plan of a whole testnet. */
export interface TestnetPlan {
  id: string
  network: NetworkPlan
  nodes: NodePlan[]
}

const COLOURS = [
  'amber',
  'birch',
  'cobalt',
  'dune',
  'ember',
  'fern',
  'garnet',
  'hazel',
  'indigo',
  'jade',
  'kelp',
  'lilac',
  'moss',
  'navy',
  'ochre',
  'pearl'
]
const ANIMALS = [
  'badger',
  'crane',
  'dingo',
  'egret',
  'finch',
  'gecko',
  'heron',
  'ibex',
  'jackal',
  'koala',
  'lynx',
  'marten',
  'newt',
  'otter',
  'puffin',
  'raven'
]
const REGIONS = ['eu', 'us-east', 'us-west', 'ap']

/**
 * Plans nodes with names, regions and addresses. Names and regions follow from the seed, and the testnet's id from its
 * folder.
 */
export function planTestnet(options: TestnetOptions): TestnetPlan {
  const { dir, providers, requesters, seed, homes } = options
  const id = createHash('sha256').update(dir).digest('hex').slice(0, 6)
  const rng = createRng(seed).fork('testnet')
  const network =
    homes === undefined ? planNetwork(id, providers + requesters) : planLines(id, providers, requesters, homes)
  const taken = new Set<string>()
  const nodes = network.places.map((place, index): NodePlan => {
    const role: Role = index < providers ? 'provider' : index < providers + requesters ? 'requester' : 'meeting-point'
    const name =
      role !== 'requester'
        ? unusedName(rng.below.bind(rng), taken)
        : requesters === 1
          ? 'requester'
          : `requester-${index - providers + 1}`
    const dataDir = join(dir, name)
    const region = REGIONS[rng.below(REGIONS.length)] ?? 'eu'
    const offered: Record<string, string> =
      role === 'provider'
        ? {
            SWARM_ALLOW: '*',
            SWARM_CPUS: String(options.cpus ?? 1),
            SWARM_MEMORY_MIB: String(options.memoryMib ?? 2048),
            SWARM_REGION: region
          }
        : { SWARM_OFFER: 'false' }
    const main = options.main?.(index, role)
    const env = {
      SWARM_DATA_DIR: dataDir,
      SWARM_NAME: name,
      SWARM_NETWORK: `testnet-${id}`,
      ...(homes === undefined ? privateSettings(place.address) : {}),
      // The bridge would carry mDNS from one public node to another, which the internet does not.
      ...(place.router === undefined ? { SWARM_MDNS: 'false' } : {}),
      ...offered,
      // Releases lack the setting.
      ...(main === undefined ? confineSetting(role) : {}),
      ...options.env?.(index, role)
    }
    const node: NodePlan = { index, role, name, namespace: place.namespace, address: place.address, dataDir, env }
    return main === undefined ? node : { ...node, main }
  })
  return { id, network, nodes }
}

/** `TESTNET_CONFINE` runs any test or bench with confined nodes. `providers` includes the relays. */
export function confineSetting(role: Role): Record<string, string> {
  const which = process.env['TESTNET_CONFINE'] ?? ''
  if (!['', 'providers', 'all'].includes(which))
    throw new TestnetError('ERR_TESTNET_START', `TESTNET_CONFINE: '${which}' is not accepted; use providers or all`)
  return which === 'all' || (which === 'providers' && role !== 'requester') ? { SWARM_CONFINE: 'true' } : {}
}

function planLines(id: string, providers: number, requesters: number, options: HomeOptions): NetworkPlan {
  const { nat, perHome = 1, meetingPoints = 2, ...lines } = options
  const shared = Array.from({ length: Math.ceil(providers / perHome) }, (_, home) =>
    Math.min(perHome, providers - home * perHome)
  )
  const hosts = [...shared, ...Array.from({ length: requesters }, () => 1)]
  return planHomes(id, { homes: natsOf(nat, hosts.length), hosts, publicNodes: meetingPoints, ...lines })
}

/** Settings for a private network. Nodes at homes have none of them: they run as people start them. */
function privateSettings(address: string): Record<string, string> {
  return { SWARM_LISTEN: `/ip4/${address}/tcp/4101`, SWARM_PROFILE: 'testnet', SWARM_MAX_CONNECTIONS: '1000' }
}

function unusedName(below: (n: number) => number, taken: Set<string>): string {
  for (;;) {
    const name = `${COLOURS[below(COLOURS.length)]}-${ANIMALS[below(ANIMALS.length)]}`
    if (taken.has(name) && taken.size < COLOURS.length * ANIMALS.length) continue
    const unique = taken.has(name) ? `${name}-${taken.size}` : name
    taken.add(unique)
    return unique
  }
}
