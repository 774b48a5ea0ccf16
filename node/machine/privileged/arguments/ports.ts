/** Which UDP ports of the host a node may name. Rules of nftables would take the datagrams of any other program too. */
import { PrivilegedError } from '../error.ts'
import { readText } from '../host/read.ts'
import type { Policy } from './policy.ts'

/** For a port whose datagrams are redirected. */
export function checkMeshPort(policy: Policy | undefined, port: number): void {
  if (policy === undefined) return
  const { first, last } = policy.ports
  if (port < first || port > last)
    throw new PrivilegedError('bad-argument', `port ${port} is outside --mesh-ports ${first}-${last}`)
}

/** For a port that is bound. Checks of GPUs and path probes let the kernel choose one. */
export function checkBoundPort(policy: Policy | undefined, port: number): void {
  const [first = 32_768, last = 60_999] =
    readText('/proc/sys/net/ipv4/ip_local_port_range').match(/\d+/g)?.map(Number) ?? []
  if (port < first || port > last) checkMeshPort(policy, port)
}

/** Strangers' datagrams are sent to this port, past the host's firewall. */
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
