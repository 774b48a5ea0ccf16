/**
 * The third-party hosts that a node contacts by default ("the outside"). Their addresses appear only in this file.
 *
 * Tests, benchmarks, examples and testnets must never reach them, so access is denied by default. Only `swarm start`
 * enables it, and only for a permanent node that a user started.
 */
import { isIP } from 'node:net'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { ipKind } from '../ip-kinds.ts'
import { type Ancestor, ownAncestors, startingTool } from './outside-starter.ts'
import type { ProfileName } from './profile.ts'
import { handover } from '../../machine/privileged/monitor/confined.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

/** Bootstrap nodes of the BitTorrent DHT, run by three independent projects. */
const DHT_NODES = ['dht.libtorrent.org:25401', 'dht.transmissionbt.com:6881', 'router.bt.ouinet.work:6881']
const TEMPORARY_FOLDERS = ['/tmp', '/var/tmp', '/dev/shm', '/private/tmp']
/**
 * Marks a process that a development tool, such as a test, started. The variable survives a re-exec of the node, when
 * the tool may have exited. It is not a setting, so it has no SWARM_ prefix.
 */
const TOOL_MARKER_VARIABLE = 'STARTED_BY_TOOL_OF_SWARM'

/** The policy for contacting third-party hosts. */
export interface Outside {
  /** Why third-party hosts are not contacted, and how to change that. Undefined if access is enabled. */
  readonly closed: string | undefined
  /** Bootstrap nodes of the public DHT, as `HOST:PORT`. */
  readonly dhtNodes: readonly string[]
  /** Whether datagrams may be sent to an IP address that was learned from other nodes. */
  mayReach: (ip: string) => boolean
}

const isLocal = (ip: string): boolean => isIP(ip) !== 0 && ['loopback', 'private'].includes(ipKind(ip))

function denyAccess(reason: string): Outside {
  return { closed: reason, dhtNodes: [], mayReach: isLocal }
}

/** The default: no bootstrap nodes, and only loopback and private addresses. */
export const CLOSED_OUTSIDE = denyAccess('this node was not started by a user')

/**
 * Uses the DHT bootstrap nodes that the owner configured. If one is private, the private addresses that it returns are
 * allowed too. This works without access to third-party hosts, so tests use it.
 */
export function withDhtNodes(outside: Outside, dhtNodes: readonly string[]): Outside {
  if (dhtNodes.length === 0) return outside
  const hasLocal = dhtNodes.some((node) => isLocal(node.replace(/:\d+$/, '')))
  return { ...outside, dhtNodes, mayReach: (ip) => outside.mayReach(ip) || (hasLocal && isLocal(ip)) }
}

/** How a node was started. */
export interface StartContext {
  profile: ProfileName
  dataDir: string
  env?: NodeJS.ProcessEnv
  /** For tests. Default: this process and its ancestors. */
  ancestors?: Iterable<Ancestor>
}

/** Enables access to third-party hosts if a user started this node. Only for `swarm start`. */
export function openOutside({
  profile,
  dataDir,
  env = process.env,
  ancestors = ownAncestors()
}: StartContext): Outside {
  if (profile !== 'public') return denyAccess('this node uses the testnet profile')
  if (isTemporary(dataDir))
    return denyAccess(`the data directory ${dataDir} is temporary; choose another with --data-dir`)
  const tool = env[TOOL_MARKER_VARIABLE] ?? startingTool(ancestors)
  if (tool !== undefined) {
    env[TOOL_MARKER_VARIABLE] = tool
    return denyAccess(`this node was started by ${tool}; start it from a terminal or as a service`)
  }
  return { closed: undefined, dhtNodes: DHT_NODES, mayReach: (ip) => isIP(ip) !== 0 && ipKind(ip) === 'public' }
}

function isTemporary(folder: string): boolean {
  return [handover()?.ownersTmp ?? tmpdir(), ...TEMPORARY_FOLDERS].some((tempDir) =>
    isWithin(resolve(folder), resolve(tempDir))
  )
}
