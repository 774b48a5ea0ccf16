/** Says why no packet passes between two members of a job, to a person who could do something about it. */
import { UdpReach } from '../../../protocol/messages/messages.ts'
import type { UdpView } from './mirror.ts'

/** What is known when a pair is given up. */
export interface ApartFacts {
  /** What mirrors say now. Absent if there is no mirror to ask. */
  view?: UdpView | undefined
  /** Whether pings have found a way, on which WireGuard then got no answer. */
  isFound: boolean
  /** Only the initiator knows that both sides are open. The responder may be waiting for a slow machine. */
  isInitiator: boolean
  /** How many relays both members could have used, and what those said that refused. */
  relays: number
  refusals: string[]
}

/**
 * The reason in a few words. Empty if nothing here is unusual: then the cause is at the other member. The requester reads it,
 * and replaces "here" with this provider's name.
 */
export function whyApart({ view, isFound, isInitiator, relays, refusals }: ApartFacts): string {
  if (isFound) return isInitiator ? 'pings succeed but WireGuard gets no response: a firewall may block it' : ''
  if (view?.problem !== undefined) return view.problem
  if (view?.udp === UdpReach.none) return 'UDP is blocked here: allow outbound UDP in the router or firewall'
  const [refusal] = refusals
  if (refusal !== undefined) return `a relay refused: ${refusal}`
  if (relays === 0 && view?.udp === UdpReach.hard)
    return 'the router here is a symmetric NAT, and no relay is known: forward a UDP port and set --mesh-ports'
  return relays === 0 && isInitiator ? 'no direct path, and no relay is known' : ''
}
