/** What the holders of invitations and tickets may do. The receiver enforces it, so a changed node gains nothing. */
import type { Message, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import type { StreamHandler } from '../../network/p2p/p2p.ts'
import type { ManagedNetwork } from './managed-network.ts'

export interface RoleContext {
  self: PeerId
  managed: Pick<ManagedNetwork, 'id' | 'accessOf' | 'isRemoved'>
  /** Whether a peer is a machine of this node's owner, or of a friend. */
  isOwnOrFriend: (peer: PeerId) => boolean
  /** Whether this node has accepted a peer's project key, within its limits. */
  isGuest: (peer: PeerId) => boolean
}

/** Every lease begins with these messages, and all others refer to a lease or a job that exists. */
const SUBMITTING: ReadonlyArray<Message['type']> = ['jobOffer', 'poolDemand', 'award']
const PROVIDING: ReadonlyArray<Message['type']> = ['bid', 'poolStatus', 'leaseGrant']

export function mayReceive({ self, managed, isOwnOrFriend, isGuest }: RoleContext, message: Signed<Message>): boolean {
  const { from, body } = message
  if (managed.id === undefined || from === self) return true
  if (managed.isRemoved(from)) return false
  const access = managed.accessOf(from)
  switch (access?.role) {
    case 'member':
      return true
    case 'provider':
      if (SUBMITTING.includes(body.type) || asksForMoney(body)) return false
      return !PROVIDING.includes(body.type) || isOwnOrFriend(access.issuer)
    case 'runner':
      return !PROVIDING.includes(body.type) && (!SUBMITTING.includes(body.type) || isGuest(from))
    case 'newcomer':
      return false
    case undefined:
      // A token's machine learns that a gossiped offer is a member's only when it connects to bid.
      return body.type === 'jobOffer' && managed.accessOf(self)?.role === 'provider'
  }
}

/** Members may bill each other. A token's machine charges nobody. */
function asksForMoney(body: Message): boolean {
  return (body.type === 'bid' || body.type === 'leaseGrant') && body.payment !== undefined
}

/** Whether a peer is known to be neither a member nor a provider that may get this node's jobs. */
export function isBystander({ managed, isOwnOrFriend }: RoleContext, peer: PeerId): boolean {
  if (managed.isRemoved(peer)) return true
  const access = managed.accessOf(peer)
  if (access === undefined || access.role === 'member') return false
  return access.role !== 'provider' || !isOwnOrFriend(access.issuer)
}

/** Refuses the streams of a newcomer, and of a removed peer whose connection is not closed yet. */
export function onlyWithAccess(managed: RoleContext['managed'], serve: StreamHandler): StreamHandler {
  return async (stream, from) => {
    const { role = 'newcomer' } = managed.accessOf(from) ?? {}
    if (managed.id === undefined || (role !== 'newcomer' && !managed.isRemoved(from))) return await serve(stream, from)
    stream.abort(new Error('this peer is not in the network'))
  }
}
