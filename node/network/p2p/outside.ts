/**
 * The machines of strangers that a node contacts although nobody has named them. Only this file knows their addresses.
 *
 * Tests, benches, examples and testnets must never reach them. Nobody has to remember that: the outside is closed, and only
 * `swarm start` opens it, for a node that a person has started and that stays.
 */
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { resolve, sep } from 'node:path'
import { ipKind } from '../ip-kinds.ts'
import { type Ancestor, ownAncestors, toolAmong } from './outside-starter.ts'
import type { ProfileName } from './profile.ts'

/** Nodes of BitTorrent's DHT that three independent projects run for newcomers. */
const DHT_NODES = ['dht.libtorrent.org:25401', 'dht.transmissionbt.com:6881', 'router.bt.ouinet.work:6881']
const TEMPORARY_FOLDERS = ['/tmp', '/var/tmp', '/dev/shm', '/private/tmp']
/**
 * Marks a process that a tool has started. A node that starts again in the same process (`start/again.ts`) keeps its variables,
 * while its parents may have ended. It is no setting, and so it does not begin with SWARM_.
 */
const MARK = 'STARTED_BY_TOOL_OF_SWARM'

export interface Outside {
  /** Why strangers are not contacted, and what a person can do about it. Undefined if they are. */
  readonly closed: string | undefined
  /** Where searches in the public DHT begin, as `HOST:PORT`. */
  readonly dhtNodes: readonly string[]
  /** Whether a datagram may go to this IP address, which others have named. */
  mayReach: (ip: string) => boolean
}

const isLocal = (ip: string): boolean => isIP(ip) !== 0 && ['loopback', 'private'].includes(ipKind(ip))

function closed(why: string): Outside {
  return { closed: why, dhtNodes: [], mayReach: isLocal }
}

/** What everybody gets who does not ask: no address, and nothing but loopback and private networks. */
export const CLOSED_OUTSIDE = closed('this node was not started by a user')

/**
 * The same with nodes of a DHT that the owner has named. If they are in a private network, they name others there. This works
 * while the outside is closed too, so tests use it.
 */
export function startingAt(outside: Outside, dhtNodes: readonly string[]): Outside {
  if (dhtNodes.length === 0) return outside
  const hasLocal = dhtNodes.some((node) => isLocal(node.replace(/:\d+$/, '')))
  return { ...outside, dhtNodes, mayReach: (ip) => outside.mayReach(ip) || (hasLocal && isLocal(ip)) }
}

/** How a node was started. */
export interface Start {
  profile: ProfileName
  dataDir: string
  env?: NodeJS.ProcessEnv
  /** For tests. Default: this process and those above it. */
  ancestors?: Iterable<Ancestor>
}

/** Opens the outside if a person has started this node. For `swarm start` only. */
export function openOutside({ profile, dataDir, env = process.env, ancestors = ownAncestors() }: Start): Outside {
  if (profile !== 'public') return closed('this node uses the testnet profile')
  if (isTemporary(dataDir)) return closed(`the data directory ${dataDir} is temporary; choose another with --data-dir`)
  const tool = env[MARK] ?? starterAmong(ancestors)
  if (tool !== undefined) {
    env[MARK] = tool
    return closed(`this node was started by ${tool}; start it from a terminal or as a service`)
  }
  return { closed: undefined, dhtNodes: DHT_NODES, mayReach: (ip) => isIP(ip) !== 0 && ipKind(ip) === 'public' }
}

/** What cannot be found out must not open anything. */
function starterAmong(ancestors: Iterable<Ancestor>): string | undefined {
  try {
    return toolAmong(ancestors)
  } catch (error) {
    return `an unknown program (${(error as Error).message})`
  }
}

function isTemporary(folder: string): boolean {
  return [tmpdir(), ...TEMPORARY_FOLDERS].some((place) =>
    `${resolve(folder)}${sep}`.startsWith(`${resolve(place)}${sep}`)
  )
}
