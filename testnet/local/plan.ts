/** Plans a testnet from a random seed, before anything is created. */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { SandboxSetting } from '../../node/core/offering/sandbox.ts'
import { createRng } from '../../protocol/rng.ts'
import { type NatMix, natsOf, planHomes } from './homes-plan.ts'
import { HOST_NAMESPACE } from './namespaces.ts'
import { type NetworkHost, type NetworkPlan, planNetwork } from './network.ts'
import { TestnetError } from './command.ts'

/** Options for a testnet. */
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
  /** Extra environment variables for a node, such as `SWARM_CLAIM_GPUS`. */
  env?: (index: number, role: Role) => Record<string, string>
  /** The `swarm` entry point that a node runs, such as one with a mock of a GPU. Default: this version's. */
  main?: (index: number, role: Role) => string | undefined
  /**
   * Called with all nodes before the first one starts. It may change their `env`, and start other programs alongside
   * them.
   */
  prepare?: (nodes: readonly NodePlan[], dir: string) => Promise<void>
  /** Puts each provider and requester behind its own NAT router. By default all nodes share one private network. */
  homes?: HomeOptions
  /** Runs all nodes on this machine's loopback interface, which needs no privileges. It excludes `homes`. */
  isLoopback?: boolean
  /** The providers' sandbox. With a weaker one, they serve only the nodes of this testnet. Default: full. */
  sandbox?: SandboxSetting
}

/** Options for a network whose nodes are behind home NATs and find each other through public nodes. */
export interface HomeOptions {
  nat: NatMix
  /** Providers behind the same router. Default: 1. */
  perHome?: number
  /** The number of public bootstrap nodes, which run no jobs. Default: 2. */
  meetingPoints?: number
  /** The bandwidth of each uplink to the internet, in each direction. Default: unlimited. */
  rateMbits?: number
  /**
   * The one-way delay between two uplinks, which are numbered homes first, then public nodes. Called once per pair,
   * with the lower number first.
   */
  delayMs?: (uplink: number, other: number) => number
}

/** A `meeting-point` is a public bootstrap node and relay. */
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
  /** The `swarm` entry point, if it is not this version's. */
  main?: string
  /** Replaces the `swarm` command, for example to run it as another user. */
  launcher?: string[]
}

/** The plan of an entire testnet. */
export interface TestnetPlan {
  id: string
  /** The network topology. Its `places` list each node's namespace and address. Undefined on loopback. */
  network: NetworkPlan | undefined
  sandbox?: SandboxSetting | undefined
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

const LOOPBACK_HOST: NetworkHost = { namespace: HOST_NAMESPACE, address: '127.0.0.1' }
/** These nodes share the machine's network: they take any free port, and contact neither its router nor the internet. */
const LOOPBACK_SETTINGS = {
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_RELAY_MBPS: '0'
}

/**
 * Plans nodes with names, regions and addresses. Names and regions are derived from the seed, and the testnet's ID from
 * its directory.
 */
export function planTestnet(options: TestnetOptions): TestnetPlan {
  const { dir, providers, requesters, seed, homes, sandbox } = options
  const id = createHash('sha256').update(dir).digest('hex').slice(0, 6)
  const rng = createRng(seed).fork('testnet')
  const network = planTopology(id, options)
  const hosts = network?.places ?? Array.from({ length: providers + requesters }, () => LOOPBACK_HOST)
  const taken = new Set<string>()
  const nodes = hosts.map((host, index): NodePlan => {
    const role: Role = index < providers ? 'provider' : index < providers + requesters ? 'requester' : 'meeting-point'
    const name =
      role !== 'requester'
        ? unusedName(rng.below.bind(rng), taken)
        : requesters === 1
          ? 'requester'
          : `requester-${index - providers + 1}`
    const dataDir = join(dir, name)
    const region = REGIONS[rng.below(REGIONS.length)] ?? 'eu'
    const roleSettings: Record<string, string> =
      role === 'provider'
        ? {
            SWARM_ALLOW: '*',
            SWARM_CPUS: String(options.cpus ?? 1),
            SWARM_MEMORY_MIB: String(options.memoryMib ?? 2048),
            SWARM_REGION: region,
            ...(sandbox === undefined ? {} : { SWARM_SANDBOX: sandbox })
          }
        : { SWARM_OFFER: 'false' }
    const main = options.main?.(index, role)
    const env = {
      SWARM_DATA_DIR: dataDir,
      SWARM_NAME: name,
      SWARM_NETWORK: `testnet-${id}`,
      // Its nodes are strangers to each other. An empty value gives a test the default that users have.
      SWARM_ONLY: 'anyone',
      ...(homes === undefined ? privateSettings(host.address) : {}),
      ...(network === undefined ? LOOPBACK_SETTINGS : {}),
      // The bridge would carry mDNS between public nodes, unlike the real internet.
      ...(host.router === undefined ? { SWARM_MDNS: 'false' } : {}),
      ...roleSettings,
      ...(role === 'provider' ? { SWARM_SHARED_DIRS: 'anyone' } : {}),
      // Providers allow everyone, but a testnet has no strangers. An empty value gives a test the real default.
      SWARM_CONFINE: 'false',
      ...(main === undefined ? confineSetting(role) : {}),
      ...options.env?.(index, role)
    }
    const node: NodePlan = { index, role, name, namespace: host.namespace, address: host.address, dataDir, env }
    return main === undefined ? node : { ...node, main }
  })
  return { id, network, sandbox, nodes }
}

/**
 * Set `TESTNET_CONFINE` to `providers` or `all` to run any test or benchmark with confined (sandboxed) node processes.
 * `providers` includes the relays.
 */
export function confineSetting(role: Role): Record<string, string> {
  const scope = process.env['TESTNET_CONFINE'] ?? ''
  if (!['', 'providers', 'all'].includes(scope))
    throw new TestnetError('ERR_TESTNET_START', `TESTNET_CONFINE: '${scope}' is not accepted; use providers or all`)
  return scope === 'all' || (scope === 'providers' && role !== 'requester') ? { SWARM_CONFINE: 'true' } : {}
}

function planTopology(id: string, options: TestnetOptions): NetworkPlan | undefined {
  const { providers, requesters, homes, isLoopback } = options
  if (homes !== undefined) return planHomeNetwork(id, providers, requesters, homes)
  return isLoopback === true ? undefined : planNetwork(id, providers + requesters)
}

function planHomeNetwork(id: string, providers: number, requesters: number, options: HomeOptions): NetworkPlan {
  const { nat, perHome = 1, meetingPoints = 2, ...linkOptions } = options
  const providersPerHome = Array.from({ length: Math.ceil(providers / perHome) }, (_, home) =>
    Math.min(perHome, providers - home * perHome)
  )
  const hosts = [...providersPerHome, ...Array.from({ length: requesters }, () => 1)]
  return planHomes(id, { homes: natsOf(nat, hosts.length), hosts, publicNodes: meetingPoints, ...linkOptions })
}

/**
 * Settings for a flat private network. Nodes behind NAT get none of them, so they run with the defaults that real users
 * have.
 */
function privateSettings(address: string): Record<string, string> {
  return { SWARM_LISTEN: `/ip4/${address}/tcp/4101`, SWARM_PROFILE: 'testnet', SWARM_MAX_CONNECTIONS: '1000' }
}

function unusedName(randomBelow: (n: number) => number, taken: Set<string>): string {
  for (;;) {
    const name = `${COLOURS[randomBelow(COLOURS.length)]}-${ANIMALS[randomBelow(ANIMALS.length)]}`
    if (taken.has(name) && taken.size < COLOURS.length * ANIMALS.length) continue
    const unique = taken.has(name) ? `${name}-${taken.size}` : name
    taken.add(unique)
    return unique
  }
}
