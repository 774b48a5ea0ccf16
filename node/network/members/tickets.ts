/** Tickets, which take the place of a managed network's secret in join tokens and project keys. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Access, Refusal } from '../../../protocol/network/members/access.ts'
import type { NetworkId, Ticket } from '../../../protocol/network/members/records.ts'
import type { Config } from '../../core/config/index.ts'
import { membershipIn } from '../../core/config/membership.ts'
import { readProjectKey } from '../../core/config/project-key.ts'
import { type ClosedNetwork, knownNetwork } from '../../core/networks/networks.ts'
import type { NetworkAccess } from '../../core/state/schemas.ts'

/** The part of a node's `ManagedNetwork` that tokens, project keys and friend invitations use. */
export interface Tickets {
  readonly id: NetworkId | undefined
  readonly refusal: Refusal | undefined
  accessOf(peer: PeerId): Access | undefined
  isNonMember(peer: PeerId): boolean
  issueTicket(terms: Pick<Ticket, 'label' | 'key' | 'role' | 'endsAt'>): Uint8Array
  revokeTickets(label: string): void
  showTicket(ticket: Uint8Array): void
}

/** The network of a node with these settings, if it is private. */
export function privateNetworkOf(config: Config): ClosedNetwork | undefined {
  const projectKey = config.projectKey === undefined ? undefined : readProjectKey(config.projectKey)
  const membership = membershipIn(config)
  return (
    knownNetwork(config.dataDir, config.network) ??
    networkOpenedBy((projectKey ?? membership)?.secret, projectKey?.seed ?? membership?.key)
  )
}

/**
 * The private network that a join token or project key opens.
 * @param seed the seed of the ticket's key, unless the ticket names this node
 */
export function networkOpenedBy(
  access: NetworkAccess | undefined,
  seed: string | undefined
): ClosedNetwork | undefined {
  if (access === undefined) return undefined
  if (typeof access === 'string') return { secret: Buffer.from(access, 'base64url'), addresses: [] }
  const ticket = Buffer.from(access.ticket, 'base64url')
  const credential = seed === undefined ? { ticket } : { ticket, seed: Buffer.from(seed, 'base64url') }
  return { id: access.id, credential, addresses: [] }
}
