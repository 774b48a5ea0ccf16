/** Explains to the user why two members of a job cannot connect, and what to do about it. */
import { UdpReach } from '../../../protocol/messages/messages.ts'
import type { UdpView } from './stun-client.ts'

/** The diagnostics of a tunnel that timed out. */
export interface ConnectionDiagnostics {
  /** A fresh NAT detection result. Absent if no STUN server is known. */
  view?: UdpView | undefined
  /** Whether pings succeeded, although the WireGuard handshake did not. */
  isFound: boolean
  /** Only the initiator knows that both sides are configured. The responder may just be waiting for a slow machine. */
  isInitiator: boolean
  /** How many relays the pair could have used. `refusals` has their error messages. */
  relays: number
  refusals: string[]
}

/**
 * Returns a short reason, or an empty string if this side sees no cause. The requester replaces the word "here" in it
 * with this provider's name.
 */
export function explainNoConnection({ view, isFound, isInitiator, relays, refusals }: ConnectionDiagnostics): string {
  if (isFound) return isInitiator ? 'pings succeed but WireGuard gets no response: a firewall may block it' : ''
  if (view?.problem !== undefined) return view.problem
  if (view?.udp === UdpReach.none) return 'UDP is blocked here: allow outbound UDP in the router or firewall'
  const [refusal] = refusals
  if (refusal !== undefined) return `a relay refused: ${refusal}`
  if (relays === 0 && view?.udp === UdpReach.hard)
    return 'the router here is a symmetric NAT, and no relay is known: forward a UDP port and set --mesh-ports'
  return relays === 0 && isInitiator ? 'no direct path, and no relay is known' : ''
}
