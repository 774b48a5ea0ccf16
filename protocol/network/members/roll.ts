/** Derives from a member list's records who is a member, which invitations are open, who was removed, and the limits. */
import type { PeerId } from '../../messages/messages.ts'
import { Admins } from './admins.ts'
import {
  type Admit,
  type Decision,
  type Invite,
  isByAdmin,
  isKind,
  type Limit,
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

export interface Limits {
  /** How many GPUs one person may hold at a time. */
  gpus: number | 'none'
  /** The persons with another limit. */
  exceptions: ReadonlyMap<string, number | 'none'>
  maxTimeMs: number | 'none'
}

export class Roll {
  readonly admins: Admins
  readonly members: ReadonlyMap<PeerId, Member>
  /** Each machine's admissions, the latest first. */
  readonly admits: ReadonlyMap<PeerId, ReadonlyArray<SignedRecord<Admit>>>
  readonly invites: ReadonlyMap<PeerId, SignedRecord<Invite>>
  /** The latest first. */
  readonly removals: ReadonlyArray<SignedRecord<Remove>>
  /** The admissions, removals and limits, the latest first. */
  readonly decisions: ReadonlyArray<SignedRecord<Decision>>
  readonly limits: Limits
  /** The highest `sequence` of any record. */
  readonly sequence: number
  readonly #removalsByName: ReadonlyMap<string, Array<SignedRecord<Remove>>>
  readonly #removalsByKey = new Map<PeerId, Array<SignedRecord<Remove>>>()
  readonly #usedInvitations: ReadonlySet<string>
  readonly #revoked: ReadonlySet<string>

  constructor(records: readonly SignedRecord[]) {
    const byAdmins = records.filter(isByAdmin).sort(latestFirst)
    const admits = byAdmins.filter((record) => isKind(record, 'admit'))
    const invites = byAdmins.filter((record) => isKind(record, 'invite'))
    const revocations = records.filter((record) => isKind(record, 'revoke'))
    this.admins = new Admins(records)
    this.sequence = byAdmins[0]?.body.sequence ?? 0
    this.decisions = byAdmins.filter(
      (record) => isKind(record, 'admit') || isKind(record, 'remove') || isKind(record, 'limit')
    )
    this.limits = limitsOf(byAdmins.filter((record) => isKind(record, 'limit')))
    this.admits = Map.groupBy(admits, ({ body }) => body.key)
    this.invites = new Map(invites.map((record) => [record.body.key, record]))
    this.removals = byAdmins.filter((record) => isKind(record, 'remove'))
    this.#removalsByName = Map.groupBy(this.removals, ({ body }) => body.name)
    for (const removal of this.removals)
      for (const key of removal.body.keys) this.#removalsByKey.set(key, [...this.removalsOf({ key }), removal])
    this.#usedInvitations = new Set(admits.map(({ body }) => body.invitation))
    this.#revoked = new Set(revocations.map(({ body }) => `${body.by}/${body.label}`))
    this.members = this.#membersWith(this.admins.peers)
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

  /**
   * The machines that return when a person's removal is undone. A machine stays out if it was removed by its own ID, or
   * if she has been let back in without it since.
   */
  returningWith(name: string): PeerId[] {
    const admits = [...this.admits.values()].flat().filter(({ body }) => body.name === name)
    // An open invitation is no return yet, but the removal that ended one is later than those before it.
    const invites = [...this.invites.values()].filter(
      (each) => each.body.name === name && this.endingOf(each).length > 0
    )
    const overridden = new Set([...admits, ...invites].flatMap(({ body }) => body.overrides))
    const isUndone = ({ id, body }: SignedRecord<Remove>): boolean => body.name === name && !overridden.has(id)
    const returning = admits.filter(
      (admit) => !this.members.has(admit.body.key) && this.endingOf(admit).every(isUndone)
    )
    return [...new Set(returning.map(({ body }) => body.key))]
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

/** @param records the latest first */
function limitsOf(records: ReadonlyArray<SignedRecord<Limit>>): Limits {
  const exceptions = new Map<string, number | 'none'>()
  const limits: Limits = { gpus: 'none', exceptions, maxTimeMs: 'none' }
  for (const { body } of records.toReversed()) {
    if (body.value === 'default') exceptions.delete(body.name)
    else if (body.name === '') limits[body.rule] = body.value
    else exceptions.set(body.name, body.value)
  }
  return limits
}

/** Records without a sequence have only their signers' clocks. */
function latestFirst(a: SignedRecord<Invite | Decision>, b: SignedRecord<Invite | Decision>): number {
  const timeOf = ({ body }: typeof a): number => (body.sequence === 0 ? body.madeAt : 0)
  return b.body.sequence - a.body.sequence || timeOf(b) - timeOf(a) || (a.id < b.id ? -1 : 1)
}
