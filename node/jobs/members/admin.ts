/** What admins and the holder of the recovery key do in a managed network. */
import { randomBytes } from 'node:crypto'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import {
  draftAdmit,
  draftAppoint,
  draftDismiss,
  draftInvite,
  draftLimit,
  draftRemove
} from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import {
  type Decision,
  type Limit,
  LIMIT_RULES,
  MAX_ADMINS,
  MAX_LISTED,
  type SignedRecord,
  signRecord
} from '../../../protocol/network/members/records.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import { encodeNetworkInvitation, INVITATION_SEED_BYTES } from '../../core/networks/invitation.ts'
import { CONFIRM_COMMAND } from '../../core/state/recoveries.ts'
import { bareName, MEMBER_PREFIX, nameKey } from '../../core/text/only.ts'
import { resolveName } from '../people/names.ts'
import { bootstrapAddresses } from '../../network/join-addresses.ts'
import { idOfRecoveryKey, keyOfSeed } from '../../network/members/keys.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { confirmChange } from './confirmation.ts'
import { limitDecision, memberDecisions } from './decisions.ts'
import { MembersError } from './errors.ts'
import { limitsView } from './limits.ts'
import type { ManagedNetwork } from './managed-network.ts'
import { personOf } from './membership.ts'
import { readRecoveryKey } from './recovery-key.ts'
import type {
  AdminsChanged,
  ChangedMachine,
  LimitsChanged,
  LimitsView,
  MemberDecision,
  MembersChanged,
  MembersView
} from './schema.ts'
import { mayListBeOutdated, membersView } from './view.ts'

export interface MemberAdminOptions {
  network: string
  managed: ManagedNetwork
  p2p: Pick<P2p, 'self' | 'addrs' | 'joinAddresses' | 'connect'>
  machines: { nameOf: (peer: PeerId) => string }
  now: () => number
}

export interface AdminChange {
  /** A person, or one machine. */
  who: string
  isAdmin: boolean
  recoveryKey: string
  /** Discards what a dropped admin signed after this time, as a thief may have. */
  discardSince?: number | undefined
  /** Only reports what would change. */
  dryRun?: boolean | undefined
}

/** Rules that are absent stay as they are. */
export interface LimitChange {
  /** The person who gets an exception. */
  name?: string | undefined
  gpus?: Limit['value'] | undefined
  maxTimeMs?: number | 'none' | undefined
}

/** A person or one machine, as a command names them. */
type Subject = { name: string } | { peer: PeerId }

/** Each method throws `MembersError` if it is refused, and then changes nothing. */
export class MemberAdmin {
  readonly #options: MemberAdminOptions

  constructor(options: MemberAdminOptions) {
    this.#options = options
  }

  async view(): Promise<MembersView> {
    return await membersView(this.#options.managed, this.#options.now())
  }

  /** The audit trail of the member list. @throws MembersError unless this node is a member */
  decisions(): MemberDecision[] {
    return memberDecisions(this.#options.managed.gateOfMember().list.roll)
  }

  /** Returns an invitation for one machine of this person. */
  invite(name: string, expiresAt: number): string {
    const { network, managed, p2p, now } = this.#options
    const list = this.#listOfAdmin()
    if (!managed.mayAdmit)
      throw new MembersError(`this node admits nobody until you have confirmed its restored state: ${CONFIRM_COMMAND}`)
    if (expiresAt <= now()) throw new MembersError('expiresAt: use a time in the future, in ms since 1970')
    const seed = randomBytes(INVITATION_SEED_BYTES)
    const invite = { key: keyOfSeed(seed).peer, name: nameKey(name), endsAt: expiresAt, madeAt: now() }
    managed.publish(draftInvite(list, p2p.self, invite))
    const addresses = bootstrapAddresses({ addrs: p2p.addrs(), joinAddresses: p2p.joinAddresses() })
    return encodeNetworkInvitation({ name: network, id: list.keys.id, credential: { seed }, addresses })
  }

  /**
   * Removes a person with her machines and invitations, or one machine. It signs a record even if they are removed
   * already, because the earlier removal can be undone, also by an admin whom this node has not heard from.
   */
  async remove(who: string): Promise<MembersChanged> {
    const { managed, p2p, now } = this.#options
    const list = this.#listOfAdmin()
    const subject = await this.#findSubject(list, who)
    const { roll } = list
    const peers = machinesOf(roll, subject)
    if (peers.some((peer) => roll.members.get(peer)?.isAdmin === true))
      throw new MembersError(
        `${who} is an admin, whom only the recovery key can drop; first run: swarm network admin remove ${who} --key FILE`
      )
    const name = 'name' in subject ? subject.name : ''
    const invitations = roll.openInvites(now()).filter(({ body }) => body.name === name).length
    // A peer ID may also be that of a machine with a join token, or of a member that this node has not heard of.
    const keys = 'peer' in subject ? [subject.peer] : peers
    const ending = keys.filter((peer) => roll.removalsAgainst(peer).length === 0)
    managed.publish(draftRemove(list, p2p.self, { name, keys: keys.slice(0, MAX_LISTED), madeAt: now() }))
    const report = await this.#report(ending, invitations)
    const isInvited = list.roll.openInvites(now()).some(({ body }) => body.name === name)
    if (isInvited || machinesOf(list.roll, subject).length > 0) throw overtakenError(`${who} is not removed`)
    return report
  }

  /** Admits again the machines that a person's removal ended, or one machine. */
  async restore(who: string): Promise<MembersChanged> {
    const { managed, p2p, now } = this.#options
    const list = this.#listOfAdmin()
    const subject = await this.#findSubject(list, who)
    const { roll } = list
    const removed = admittedOf(roll, subject).filter((peer) => !roll.members.has(peer))
    const peers =
      'name' in subject ? roll.returningWith(subject.name).filter((peer) => removed.includes(peer)) : removed
    if (removed.length === 0)
      throw new MembersError(`no removed machine of ${who} can return this way; invite it: swarm network invite NAME`)
    if (peers.length === 0)
      throw new MembersError(
        `the machines of ${who} were removed one by one, or before that person's last return, so each returns only by its ID; see \`swarm network members --all\`, and run: swarm network remove PEER --undo`
      )
    const admitOf = (key: PeerId) =>
      draftAdmit(list, p2p.self, { key, name: personOf(roll, key), invitation: '', madeAt: now() })
    managed.publish(...peers.map(admitOf))
    const report = await this.#report(peers, 0)
    if (!peers.every((peer) => list.roll.members.has(peer))) throw overtakenError(`${who} is still removed`)
    return report
  }

  async limits(): Promise<LimitsView> {
    const { managed } = this.#options
    const mayBeOutdated = await mayListBeOutdated(managed)
    return { ...limitsView(managed.gateOfMember().list.roll.limits), mayBeOutdated }
  }

  async setLimits(change: LimitChange): Promise<LimitsChanged> {
    const { managed, p2p, now } = this.#options
    const list = this.#listOfAdmin()
    if (change.name !== undefined && change.maxTimeMs !== undefined)
      throw new MembersError('the longest time is the same for everybody; set it without a name')
    if (change.name === undefined && change.gpus === 'default')
      throw new MembersError("`default` ends a person's exception; name her, or use `none` to lift everybody's limit")
    // The record must come after those that other admins have signed, or it would not count.
    await mayListBeOutdated(managed)
    const subject = change.name === undefined ? { name: '' } : await this.#findSubject(list, change.name)
    if ('peer' in subject)
      throw new MembersError('a limit is for a person, with all her machines; use a NAME from `swarm network members`')
    const drafts = LIMIT_RULES.flatMap((rule) => {
      const value = change[rule]
      return value === undefined ? [] : draftLimit(list, p2p.self, { rule, name: subject.name, value, madeAt: now() })
    })
    managed.publish(...drafts)
    const { confirmed, unconfirmed } = await this.#report([], 0)
    return { ...limitsView(list.roll.limits), confirmed, unconfirmed }
  }

  /** Works on any node that has been a member, since a stolen admin may have removed all others. */
  async changeAdmins(change: AdminChange): Promise<AdminsChanged> {
    const { who, isAdmin, recoveryKey, discardSince = Infinity, dryRun = false } = change
    const { network, managed, p2p, now } = this.#options
    const gate = managed.gateWithCharter()
    const { list } = gate
    const key = readRecoveryKey(recoveryKey)
    if (idOfRecoveryKey(key) !== list.keys.id) throw new MembersError(`this is not the recovery key of ${network}`)
    // A dropped admin's decisions lapse unless this node knows them, and it may have started a moment ago.
    await confirmChange(gate, p2p)
    const subject = await this.#findSubject(list, who)
    const { roll } = list
    const isSelf = 'peer' in subject ? subject.peer === p2p.self : subject.name === personOf(roll, p2p.self)
    const appointable = isSelf && !roll.members.has(p2p.self) ? [p2p.self] : machinesOf(roll, subject)
    // A machine that is no admin here is dismissed too, since the key may have appointed it on another node.
    const dismissible = 'peer' in subject ? [subject.peer] : admittedOf(roll, subject)
    const named = isAdmin ? appointable : dismissible
    const current = [...roll.admins.peers]
    const changed = named.filter((peer) => current.includes(peer) !== isAdmin)
    if (named.length === 0) throw new MembersError(`${who} has no machine in ${network}; see \`swarm network members\``)
    if (!isAdmin && changed.length > 0 && changed.length === current.length)
      throw new MembersError(
        `${network} would have no admin; first appoint another: swarm network admin add NAME --key FILE`
      )
    if (isAdmin && current.length + changed.length > MAX_ADMINS)
      throw new MembersError(`at most ${MAX_ADMINS} machines can be admins`)
    const decisions = roll.decisions.filter(({ body }) => !isAdmin && named.includes(body.by))
    // An admin's own admission stays, or she could neither be named nor removed afterwards.
    const isDiscarded = ({ body }: SignedRecord<Decision>): boolean =>
      body.madeAt >= discardSince && !(body.kind === 'admit' && [...current, body.by].includes(body.key))
    const describe = ({ body }: SignedRecord<Decision>): AdminsChanged['kept'][number] => {
      const at = body.madeAt
      if (body.kind === 'limit') return { ...limitDecision(body), at }
      if (body.kind === 'admit') return { action: 'admitted', name: body.name, at }
      return { action: 'removed', name: body.name || body.keys.map((peer) => personOf(roll, peer)).join(', '), at }
    }
    const drafts = isAdmin
      ? changed.map((peer) => draftAppoint(list, { key: peer, madeAt: now() }))
      : named.map((peer) => draftDismiss(list, { key: peer, madeAt: now() }, isDiscarded))
    const records = drafts.map((draft) => signRecord(draft, key, list.keys))
    const { members: next } = new MemberList(
      list.keys,
      [...records, ...list.share(true).records].map(({ bytes }) => bytes)
    ).roll
    const missingIn = (others: Roll['members'], all: Roll['members']): ChangedMachine[] =>
      [...all.keys()].filter((peer) => !others.has(peer)).map((peer) => this.#describe(peer))
    const consequences = {
      kept: decisions.filter((record) => !isDiscarded(record)).map(describe),
      discarded: decisions.filter(isDiscarded).map(describe),
      returning: missingIn(roll.members, next),
      leaving: missingIn(next, roll.members)
    }
    if (dryRun) {
      const machines = changed.map((peer) => this.#describe(peer))
      return { machines, invitations: 0, confirmed: 0, unconfirmed: [], ...consequences }
    }
    gate.add(records)
    const report = await this.#report(changed, 0)
    const affected = isAdmin ? named : machinesOf(list.roll, subject)
    if (affected.some((peer) => list.roll.admins.peers.has(peer) !== isAdmin))
      throw overtakenError('the admins are not as you asked')
    return { ...report, ...consequences }
  }

  /** An unknown name may be in records that this node has missed. */
  async #findSubject(list: MemberList, who: string): Promise<Subject> {
    const mayBeOutdated = subjectOf(list.roll, who) === undefined && (await mayListBeOutdated(this.#options.managed))
    const subject = subjectOf(list.roll, who)
    if (subject !== undefined) return subject
    throw new MembersError(
      mayBeOutdated
        ? `no member is named ${who} in this node's list, which may be outdated because it reaches no other member; repeat the command when one is online`
        : `no member is named ${who}; \`swarm network members\` lists the names and peer IDs`
    )
  }

  #listOfAdmin(): MemberList {
    const { network, managed, p2p } = this.#options
    const { list } = managed.gateOfMember()
    const members = [...list.roll.members.values()]
    if (list.roll.members.get(p2p.self)?.isAdmin === true) return list
    const admins = [...new Set(members.filter(({ isAdmin }) => isAdmin).map(({ name }) => name))].join(', ')
    const ask = admins === '' ? '' : `ask ${admins}, or `
    throw new MembersError(
      `this machine is no admin of ${network}; ${ask}appoint it with the recovery key: swarm network admin add NAME --key FILE`
    )
  }

  async #report(peers: readonly PeerId[], invitations: number): Promise<MembersChanged> {
    const { managed, p2p } = this.#options
    const machines = peers.map((peer) => this.#describe(peer))
    const { confirmed, unconfirmed } = await confirmChange(managed.gateWithCharter(), p2p)
    const named = unconfirmed.map(({ peer, reason }) => ({ ...this.#describe(peer), reason }))
    return { machines, invitations, confirmed, unconfirmed: named }
  }

  #describe(peer: PeerId): ChangedMachine {
    const { managed, machines } = this.#options
    const { roll } = managed.gateWithCharter().list
    return { peer, name: roll.admits.has(peer) ? personOf(roll, peer) : '', machine: machines.nameOf(peer) }
  }
}

/** Asking for confirmations also brings the records that this node had missed. */
function overtakenError(outcome: string): MembersError {
  return new MembersError(`${outcome}, because this node's member list was outdated; repeat the command`)
}

function subjectOf(roll: Roll, who: string): Subject | undefined {
  const records = [...[...roll.admits.values()].flat(), ...roll.invites.values()]
  const known = records.map(({ body }) => ({ peer: body.key, member: MEMBER_PREFIX + body.name }))
  const { member, peers: [peer, another] = [] } = resolveName(who, known) ?? {}
  if (member !== undefined) return { name: bareName(member) }
  return peer !== undefined && another === undefined ? { peer } : undefined
}

function machinesOf(roll: Roll, subject: Subject): PeerId[] {
  if ('name' in subject) return roll.machinesOf(subject.name).map(({ peer }) => peer)
  return roll.members.has(subject.peer) ? [subject.peer] : []
}

/** Also has the machines that are no members any more. */
function admittedOf(roll: Roll, subject: Subject): PeerId[] {
  const admitted = [...roll.admits.keys()]
  return admitted.filter((peer) => ('peer' in subject ? peer === subject.peer : personOf(roll, peer) === subject.name))
}
