/** Prepares the records for the decisions of an admin or the recovery key, from the list as their node knows it. */
import type { PeerId } from '../../messages/messages.ts'
import type { MemberList } from './list.ts'
import {
  type Admit,
  type Appoint,
  type Charter,
  type Decision,
  type Dismiss,
  type Draft,
  type Invite,
  isByRecoveryKey,
  type Limit,
  MAX_LISTED,
  MAX_SEQUENCE,
  type Remove,
  type SignedRecord,
  type Signer,
  signRecord
} from './records.ts'
import type { Roll } from './roll.ts'

/** The fields that say under which authority an admin signs, and after which records. */
function termOf({ roll }: MemberList, admin: PeerId): Pick<Admit, 'version' | 'appointment' | 'sequence'> {
  return {
    version: roll.admins.charter?.body.version ?? 0,
    appointment: roll.admins.appointmentOf(admin),
    sequence: Math.min(roll.sequence + 1, MAX_SEQUENCE)
  }
}

function idsOf(records: readonly SignedRecord[]): string[] {
  return records.map(({ id }) => id)
}

export function draftInvite(
  list: MemberList,
  admin: PeerId,
  invite: Pick<Invite, 'key' | 'name' | 'endsAt' | 'madeAt'>
): Draft<Invite> {
  return { kind: 'invite', ...invite, ...termOf(list, admin), overrides: idsOf(list.roll.removalsOf(invite)) }
}

export function draftAdmit(
  list: MemberList,
  admin: PeerId,
  admit: Pick<Admit, 'key' | 'name' | 'invitation' | 'madeAt'>
): Draft<Admit> {
  return { kind: 'admit', ...admit, ...termOf(list, admin), overrides: idsOf(list.roll.removalsOf(admit)) }
}

export function draftRemove(
  list: MemberList,
  admin: PeerId,
  remove: Pick<Remove, 'name' | 'keys' | 'madeAt'>
): Draft<Remove> {
  return { kind: 'remove', ...remove, ...termOf(list, admin) }
}

export function draftLimit(
  list: MemberList,
  admin: PeerId,
  limit: Pick<Limit, 'rule' | 'name' | 'value' | 'madeAt'>
): Draft<Limit> {
  return { kind: 'limit', ...limit, ...termOf(list, admin) }
}

/** The first record of a network. */
export function draftCharter(admins: readonly PeerId[], madeAt: number): Draft<Charter> {
  return { kind: 'charter', madeAt, version: 1, admins: admins.map((peer) => ({ peer, since: 1 })), kept: [] }
}

export function draftAppoint({ roll }: MemberList, appoint: Pick<Appoint, 'key' | 'madeAt'>): Draft<Appoint> {
  return { kind: 'appoint', ...appoint, overrides: idsOf(roll.admins.dismissalsOf(appoint.key)) }
}

/**
 * The machine's admissions, removals and limits stay valid, unless `isDiscarded` selects them. Its invitations lapse, since
 * nobody can redeem them.
 */
export function draftDismiss(
  { roll }: MemberList,
  dismiss: Pick<Dismiss, 'key' | 'madeAt'>,
  isDiscarded: (record: SignedRecord<Decision>) => boolean = () => false
): Draft<Dismiss> {
  const decisions = roll.decisions.filter(({ body }) => body.by === dismiss.key)
  const kept = decisions.filter((record) => !isDiscarded(record))
  return { kind: 'dismiss', ...dismiss, kept: idsOf(kept), discarded: idsOf(decisions.filter(isDiscarded)) }
}

/**
 * Merges records into a node's list, and returns those that are new. A dismissal cannot keep a removal that its node had
 * not received. An admin who had that removal signs it again, so that no machine returns for this reason.
 */
export function mergeAndRenew(
  list: MemberList,
  records: readonly SignedRecord[],
  self: Signer,
  now: number
): SignedRecord[] {
  const before = list.roll
  const added = list.merge(records)
  if (!added.some(isByRecoveryKey) || !list.roll.admins.peers.has(self.peer)) return added
  const renewals = draftRenewals(list, self.peer, before, now).map((draft) => signRecord(draft, self, list.keys))
  return [...added, ...list.merge(renewals)]
}

function draftRenewals(list: MemberList, admin: PeerId, before: Roll, madeAt: number): Array<Draft<Remove>> {
  const { admins } = list.roll
  const hasLapsed = ({ id, body }: SignedRecord<Remove>): boolean =>
    list.get(id) === undefined && admins.dismissalsOf(body.by).length > 0 && !admins.isDiscarded(id)
  // A person's name would also end the machines that were admitted since.
  const nameOf = ({ body }: SignedRecord<Remove>): string => (before.machinesOf(body.name).length > 0 ? '' : body.name)
  const lapsed = [...before.admits].flatMap(([peer, admits]) => {
    const undone = admits.flatMap(({ body }) => body.overrides)
    const inForce = before.removalsAgainst(peer).filter(({ id }) => !undone.includes(id))
    const names = inForce.filter(hasLapsed).map(nameOf)
    return [...new Set(names)].map((name) => ({ name, peer }))
  })
  // A removal by ID may name a machine with a join token, or one whose admission has yet to arrive.
  const removedById = before.removals.filter((each) => each.body.name === '' && hasLapsed(each))
  for (const peer of new Set(removedById.flatMap(({ body }) => body.keys)))
    if (!before.admits.has(peer)) lapsed.push({ name: '', peer })
  const drafts: Array<Draft<Remove>> = []
  for (const [name, machines] of Map.groupBy(lapsed, (each) => each.name)) {
    const keys = machines.map(({ peer }) => peer)
    while (keys.length > 0) drafts.push(draftRemove(list, admin, { name, keys: keys.splice(0, MAX_LISTED), madeAt }))
  }
  return drafts
}
