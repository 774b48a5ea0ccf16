/**
 * Restricts which of the host's UDP ports a node may use. Otherwise its nftables rules could capture any other
 * program's datagrams.
 */
import { PrivilegedError } from '../error.ts'
import { readText } from '../host/read.ts'
import type { Policy } from './policy.ts'

/** Checks that a port whose datagrams are redirected is within `--mesh-ports`. */
export function checkMeshPort(policy: Policy | undefined, port: number): void {
  if (policy === undefined) return
  const { first, last } = policy.ports
  if (port < first || port > last)
    throw new PrivilegedError('bad-argument', `port ${port} is outside --mesh-ports ${first}-${last}`)
}

/**
 * Checks a port that the node binds. GPU checks and network path probes use ephemeral ports, so those are allowed too.
 */
export function checkBoundPort(policy: Policy | undefined, port: number): void {
  const [first = 32_768, last = 60_999] =
    readText('/proc/sys/net/ipv4/ip_local_port_range').match(/\d+/g)?.map(Number) ?? []
  if (port < first || port > last) checkMeshPort(policy, port)
}

/**
 * Checks the port for network path probes. Untrusted datagrams are redirected to it past the host's firewall, so it
 * must belong to this node.
 */
export function checkProbePort(policy: Policy | undefined, port: number): void {
  checkBoundPort(policy, port)
  if (policy?.nodeUid === undefined) return
  const owners = ['udp', 'udp6']
    .flatMap((table) => readText(`/proc/net/${table}`).split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter(([, local = '']) => Number.parseInt(local.split(':')[1] ?? '', 16) === port)
    .map((columns) => Number(columns[7]))
  if (owners.length === 0 || owners.some((uid) => uid !== policy.nodeUid))
    throw new PrivilegedError('bad-argument', `port ${port} is not that of a socket of this node`)
}
