/** Derives from a member list's records who is a member, which invitations are open, and who was removed. */
import type { PeerId } from '../../messages/messages.ts'
import {
  type Admit,
  type Invite,
  isKind,
  type RecordBody,
  type Remove,
  type SignedRecord,
  type Ticket
} from './records.ts'

/** A machine in the network. */
export interface Member {
  peer: PeerId
  /** The person. Empty only for an admin whose admission this node has not received. */
  name: string
  isAdmin: boolean
  admit: SignedRecord<Admit> | undefined
}

export class Roll {
  readonly members: ReadonlyMap<PeerId, Member>
  /** Each machine's admissions, the latest first. */
  readonly admits: ReadonlyMap<PeerId, ReadonlyArray<SignedRecord<Admit>>>
  readonly invites: ReadonlyMap<PeerId, SignedRecord<Invite>>
  /** The latest first. */
  readonly removals: ReadonlyArray<SignedRecord<Remove>>
  readonly #removalsByName: ReadonlyMap<string, Array<SignedRecord<Remove>>>
  readonly #removalsByKey = new Map<PeerId, Array<SignedRecord<Remove>>>()
  readonly #usedInvitations: ReadonlySet<string>
  readonly #revoked: ReadonlySet<string>

  constructor(records: readonly SignedRecord[]) {
    const latestFirst = records.toSorted((a, b) => b.body.madeAt - a.body.madeAt || (a.id < b.id ? -1 : 1))
    const ofKind = <K extends RecordBody['kind']>(kind: K) => latestFirst.filter((record) => isKind(record, kind))
    const admits = ofKind('admit')
    this.admits = Map.groupBy(admits, ({ body }) => body.key)
    this.invites = new Map(ofKind('invite').map((record) => [record.body.key, record]))
    this.removals = ofKind('remove')
    this.#removalsByName = Map.groupBy(this.removals, ({ body }) => body.name)
    for (const removal of this.removals)
      for (const key of removal.body.keys) this.#removalsByKey.set(key, [...this.removalsOf({ key }), removal])
    this.#usedInvitations = new Set(admits.map(({ body }) => body.invitation))
    this.#revoked = new Set(ofKind('revoke').map(({ body }) => `${body.by}/${body.label}`))
    this.members = this.#membersWith(new Set(ofKind('charter')[0]?.body.admins.map(({ peer }) => peer)))
  }

  /** Admins are members whatever other admins sign. Only the recovery key can drop them. */
  #membersWith(admins: ReadonlySet<PeerId>): Map<PeerId, Member> {
    const members = new Map<PeerId, Member>()
    for (const peer of new Set([...admins, ...this.admits.keys()])) {
      const admits = this.admits.get(peer) ?? []
      const isAdmin = admins.has(peer)
      const admit = admits.find((each) => this.endingOf(each).length === 0) ?? (isAdmin ? admits[0] : undefined)
      if (admit !== undefined || isAdmin) members.set(peer, { peer, name: admit?.body.name ?? '', isAdmin, admit })
    }
    return members
  }

  machinesOf(name: string): Member[] {
    return [...this.members.values()].filter((member) => member.name === name)
  }

  /** The removals that name this machine or invitation, the invitation that it used, or its person. */
  removalsOf(subject: { key: PeerId; name?: string; invitation?: string }): Array<SignedRecord<Remove>> {
    const { key, name, invitation = '' } = subject
    const byName = name === undefined ? [] : (this.#removalsByName.get(name) ?? [])
    return [...new Set([...byName, ...[key, invitation].flatMap((each) => this.#removalsByKey.get(each) ?? [])])]
  }

  /** The removals that end an admission or invitation. */
  endingOf({ body }: SignedRecord<Admit | Invite>): Array<SignedRecord<Remove>> {
    return this.removalsOf(body).filter(({ id }) => !body.overrides.includes(id))
  }

  /** Why a machine is no member. Empty for a member, and for a machine that no admin has removed. */
  removalsAgainst(peer: PeerId): Array<SignedRecord<Remove>> {
    if (this.members.has(peer)) return []
    const [latest] = this.admits.get(peer) ?? []
    return latest === undefined ? this.removalsOf({ key: peer }) : this.endingOf(latest)
  }

  isUsed({ body }: SignedRecord<Invite>): boolean {
    return this.#usedInvitations.has(body.key)
  }

  openInvites(nowMs: number): Array<SignedRecord<Invite>> {
    return [...this.invites.values()].filter(
      (invite) => invite.body.endsAt > nowMs && !this.isUsed(invite) && this.endingOf(invite).length === 0
    )
  }

  isRevoked({ by, label }: Pick<Ticket, 'by' | 'label'>): boolean {
    return this.#revoked.has(`${by}/${label}`)
  }

  /** The records that show another node whether this machine is a member. */
  evidenceOn(peer: PeerId): SignedRecord[] {
    const admit = this.members.get(peer)?.admit ?? this.admits.get(peer)?.[0]
    return [...(admit === undefined ? [] : [admit]), ...this.removalsAgainst(peer).slice(0, 1)]
  }
}
