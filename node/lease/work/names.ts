/**
 * Computes the names and addresses of a lease's network. They are never taken from the wire (see protocol/README.md,
 * section 7).
 */
import { hash } from 'node:crypto'
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import type { MemberAddresses } from '../../network/wireguard/mesh.ts'

/**
 * The name of a lease on this host, which is part of the names of all its resources: 10 hex digits of SHA-256(node,
 * job, attempt).
 */
export function jobName(self: PeerId, job: JobId, attempt: number): JobName {
  return hash('sha256', `${self}/${job}/${attempt}`, 'buffer').subarray(0, 5).toString('hex')
}

export function attemptOfLease(lease: LeaseKey): { job: JobId; attempt: number } {
  const [job = '', attempt = '0'] = lease.split('/')
  return { job, attempt: Number(attempt) }
}

/** The owner's name for `createPrivileged`: 8 hex digits of a hash of the node's id. */
export function ownerName(self: PeerId): string {
  return hash('sha256', self, 'buffer').subarray(0, 4).toString('hex')
}

/**
 * A member's addresses in the mesh. IPv4 derives from its index in the signed list, and IPv6 from a hash of job and
 * peer.
 */
export function memberAddresses(job: JobId, peer: PeerId, index: number): MemberAddresses {
  const net = hash('sha256', `swarm/net/v1|${job}`, 'buffer').subarray(0, 5)
  const host = hash('sha256', `swarm/addr/v1|${job}|${peer}`, 'buffer').subarray(0, 8)
  const ipv6 = Buffer.concat([Buffer.of(0xfd), net, Buffer.of(0, 0), host]).toString('hex')
  return { ipv4: `100.64.${index >> 8}.${index & 255}`, ipv6: ipv6.replaceAll(/.{4}(?=.)/g, '$&:') }
}

/**
 * The names by which members find each other inside their sandboxes. Each has a host name that derives from its id, and
 * `rank0`, `rank1` and so on. It also has its provider's name, if that is a valid host name and no other member has it.
 */
export function hostNames(
  members: ReadonlyArray<{ peer: PeerId; name: string; rank: number; address: string }>,
  { job, attempt }: { job: JobId; attempt: number }
): Array<{ address: string; names: string[] }> {
  const count = (name: string): number => members.filter((member) => member.name.toLowerCase() === name).length
  return members.map(({ peer, name, rank, address }) => {
    const lowerName = name.toLowerCase()
    const provider = PROVIDER_HOST_NAME.test(lowerName) && count(lowerName) === 1 ? [lowerName] : []
    return { address, names: [`swarm-${jobName(peer, job, attempt)}`, `rank${rank}`, ...provider] }
  })
}

/** A host name that is neither `localhost` nor one of the names that Swarm gives to members. */
const PROVIDER_HOST_NAME = /^(?!localhost$|ip6-|rank[0-9]|swarm-)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/

/** The IPv6 prefix of a job's mesh. No tunnel may have its endpoint there. */
export function overlayPrefix(job: JobId): string {
  const net = hash('sha256', `swarm/net/v1|${job}`, 'buffer').subarray(0, 5).toString('hex')
  return `fd${net.slice(0, 2)}:${net.slice(2, 6)}:${net.slice(6)}::/48`
}
