/** Prepares the records for an admin's decisions, from the list as that admin knows it. */
import type { PeerId } from '../../messages/messages.ts'
import type { MemberList } from './list.ts'
import type { Admit, Charter, Draft, Invite, Remove, SignedRecord } from './records.ts'

function versionOf(list: MemberList): number {
  return list.charter?.body.version ?? 0
}

/** The fields with which an admission or invitation beats the removals so far. */
function overriding(
  list: MemberList,
  subject: Pick<Admit, 'key' | 'name'> & { invitation?: string }
): Pick<Admit, 'version' | 'overrides'> {
  return { version: versionOf(list), overrides: list.roll.removalsOf(subject).map(({ id }) => id) }
}

export function draftInvite(
  list: MemberList,
  invite: Pick<Invite, 'key' | 'name' | 'endsAt' | 'madeAt'>
): Draft<Invite> {
  return { kind: 'invite', ...invite, ...overriding(list, invite) }
}

export function draftAdmit(
  list: MemberList,
  admit: Pick<Admit, 'key' | 'name' | 'invitation' | 'madeAt'>
): Draft<Admit> {
  return { kind: 'admit', ...admit, ...overriding(list, admit) }
}

export function draftRemove(list: MemberList, remove: Pick<Remove, 'name' | 'keys' | 'madeAt'>): Draft<Remove> {
  return { kind: 'remove', ...remove, version: versionOf(list) }
}

/**
 * The next charter. The admissions and removals of former admins stay valid, unless `isDiscarded` selects them. Their
 * invitations lapse, since nobody can redeem them.
 */
export function draftCharter(
  list: MemberList,
  { admins, madeAt }: { admins: readonly PeerId[]; madeAt: number },
  isDiscarded: (record: SignedRecord<Admit | Remove>) => boolean = () => false
): Draft<Charter> {
  const version = versionOf(list) + 1
  const { admins: previous = [], kept = [] } = list.charter?.body ?? {}
  const dropped = previous.map(({ peer }) => peer).filter((peer) => !admins.includes(peer))
  const decisions = [...[...list.roll.admits.values()].flat(), ...list.roll.removals]
  const newlyKept = decisions.filter((record) => dropped.includes(record.body.by) && !isDiscarded(record))
  return {
    kind: 'charter',
    madeAt,
    version,
    admins: admins.map((peer) => previous.find((admin) => admin.peer === peer) ?? { peer, since: version }),
    kept: [...new Set([...kept, ...newlyKept.map(({ id }) => id)])]
  }
}
