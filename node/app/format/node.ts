/** Text that both a node's log and the commands print about the node. */
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import type { LeaseView, NodeStatus } from '../../jobs/node.ts'
import type { Sink } from '../terminal/output.ts'
import { plain } from './text.ts'
import { LEASE_PHASES } from './hosted.ts'
import { count } from './units.ts'

/**
 * Names a job's requester: `you`, a friend's name, or else the peer ID (which `swarm ban` needs), preceded by any known
 * name.
 */
export function ownerOf({
  friend,
  knownAs,
  requester,
  isOwn
}: Pick<LeaseView, 'friend' | 'knownAs' | 'requester' | 'isOwn'>): string {
  if (isOwn === true) return 'you'
  return plain(friend ?? (knownAs === undefined ? requester : `${knownAs} ${requester}`))
}

/** Lists the jobs that this machine is hosting. */
export function printLeases({ line }: Sink, leases: readonly LeaseView[]): void {
  line(`${count(leases.length, 'hosted job')} ${leases.length === 1 ? 'is' : 'are'} running here:`)
  for (const lease of leases)
    line(`  ${lease.job}  ${plain(lease.name)}  (${LEASE_PHASES[lease.phase]}) for ${ownerOf(lease)}`)
}

/** Prints the hosted jobs at the start of a drain. */
export function printDraining(sink: Sink, leases: readonly LeaseView[]): void {
  printLeases(sink, leases)
  const services = new Set(leases.filter(({ isOwnService }) => isOwnService).map(({ name }) => plain(name)))
  for (const name of services)
    sink.line(`your service ${name} stops here once no other jobs run, and restarts when a provider is available`)
}

/** An update notice. Empty if the node already runs the installed version. */
export function newerVersion({ installed }: Pick<NodeStatus, 'installed'>): string {
  if (installed?.newer === undefined) return ''
  return `${plain(installed.newer)} is in ${installed.folder}; switch this node to it with: ${SUGGESTED_COMMANDS.swarm} update`
}
