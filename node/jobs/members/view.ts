/** The lists of `swarm network members`. */
import { peerIdFromString } from '@libp2p/peer-id'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Member } from '../../../protocol/network/members/roll.ts'
import { within } from '../../core/waiting.ts'
import { MEMBERS_PROTOCOL } from '../../network/members/sync.ts'
import type { SwarmLibp2p } from '../../network/p2p/swarm-libp2p.ts'
import type { ManagedNetwork } from './managed-network.ts'
import { personOf } from './membership.ts'
import type { MembersView } from './schema.ts'

const SYNC_WITHIN_MS = 3000
/** The dashboard asks often, and one response is enough. */
const MAX_ASKED = 8

/** Whether a peer served a member list when this node last met it. */
export async function hasMemberList(node: SwarmLibp2p, peer: PeerId): Promise<boolean> {
  const known = await node.peerStore.get(peerIdFromString(peer)).catch(node.services.storeErrors.log)
  return known?.protocols.includes(MEMBERS_PROTOCOL) === true
}

/** Compares the list with that of a connected member. Returns whether none responded. */
export async function mayListBeOutdated(managed: ManagedNetwork): Promise<boolean> {
  const gate = managed.gateWithCharter()
  const { members } = gate.list.roll
  // A restored list may be from before the others joined.
  if (members.size === 1) return !managed.mayAdmit
  const connected = managed.node
    .getPeers()
    .map(String)
    .filter((peer) => members.has(peer))
  const sync = async (peer: PeerId): Promise<boolean> => {
    if ((await gate.sync(peer)) !== 'confirmed') throw new Error('it did not confirm the list')
    return true
  }
  const isConfirmed = Promise.any(connected.slice(0, MAX_ASKED).map(sync)).catch(() => false)
  return (await within(SYNC_WITHIN_MS, isConfirmed)) !== true
}

/** @throws MembersError unless this node is a member */
export async function membersView(managed: ManagedNetwork, nowAt: number): Promise<MembersView> {
  const mayBeOutdated = await mayListBeOutdated(managed)
  const { roll } = managed.gateOfMember().list
  const { node } = managed
  const signer = (by: PeerId) => ({ by, byName: personOf(roll, by) })
  const signers = new Set([node.peerId.toString(), ...[...roll.admits.values()].flat().map(({ body }) => body.by)])
  const enforces = async (peer: PeerId): Promise<boolean> =>
    signers.has(peer) ||
    roll.admits.get(peer)?.some(({ body }) => body.invitation !== '') === true ||
    (await hasMemberList(node, peer))
  const memberView = async ({ peer, name, isAdmin, admit }: Member): Promise<MembersView['members'][number]> => ({
    peer,
    name,
    isAdmin,
    enforces: await enforces(peer),
    admittedAt: admit?.body.madeAt ?? 0,
    ...signer(admit?.body.by ?? peer)
  })
  const members = await Promise.all([...roll.members.values()].map(memberView))
  return {
    members: members.sort((a, b) => a.name.localeCompare(b.name) || a.admittedAt - b.admittedAt),
    invitations: roll
      .openInvites(nowAt)
      .map(({ body }) => ({ name: body.name, expiresAt: body.endsAt, ...signer(body.by) })),
    removed: [...roll.admits.keys()].flatMap((peer) => {
      const [removal] = roll.removalsAgainst(peer)
      if (removal === undefined) return []
      return { peer, name: personOf(roll, peer), removedAt: removal.body.madeAt, ...signer(removal.body.by) }
    }),
    mayBeOutdated
  }
}
