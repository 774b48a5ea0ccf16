/**
 * The stored friends and bans of this machine's owner. Friends' jobs may run here. A user can have several machines,
 * and a friendship or ban applies to all of them.
 */
import type * as z from 'zod'
import { hash, randomBytes } from 'node:crypto'
import { ATTESTED } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { isMemberEntry, nameKey } from '../../core/text/only.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'
import { KEY_BYTES } from './friend-text.ts'
import type { Party } from './parties.ts'
import type { BanViewSchema, FriendSchema, MachineSchema, OpenInvitationSchema, PeopleSchema } from './schema.ts'
import {
  machinesOfMember,
  type Managed,
  memberProblem,
  type NameBindings,
  type SignedNames,
  signedNamesOf
} from './signed-names.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

/** A machine of a friend. */
export type Machine = z.infer<typeof MachineSchema>

export type Friend = z.infer<typeof FriendSchema>

/** A user whose jobs may not run here. */
export type Ban = z.infer<typeof BanViewSchema>

/** An invitation that can still be used. */
export type OpenInvitation = z.infer<typeof OpenInvitationSchema>

interface StoredInvitation extends OpenInvitation {
  /** SHA-256 of the key, so that reading the file does not reveal it. */
  digest: string
  /** The machine that used it. That machine may retry, since the response may have been lost. */
  usedBy?: PeerId
}

interface StoredBan extends Ban {
  /** The `member:NAME` of a friend who was also a member when she was banned. */
  member?: string
}

interface PeopleFile {
  friends: Friend[]
  bans: StoredBan[]
  invitations: StoredInvitation[]
  /** The machines that the owner has marked as their own. */
  own?: PeerId[]
  /** For a friend's machine, the providers that have joined with its tokens. */
  providers?: Record<PeerId, PeerId[]>
  /** Former friends. Their receipts keep their names, and no member inherits one. */
  removed?: Party[]
  /** Absent until the owner has used a member's name. */
  memberNetworks?: NameBindings
}

export type PeopleView = z.infer<typeof PeopleSchema>

export const MAX_NAME_CHARS = 32

/** Generous for personal use. Bounded because the file is always read and written in full. */
const MAX_FRIENDS = 1000
const MAX_MACHINES = 64
const MAX_INVITATIONS = 100

export interface PeopleOptions {
  file: string
  /** Wall clock, ms. */
  now: () => number
  managed?: Pick<Managed, 'id' | 'roll'>
  /** Called after each change. */
  onChange: () => void
}

export class People {
  readonly #options: PeopleOptions
  #stored: PeopleFile
  /** Messages are checked against the bans, so the names are derived only once for each state of their sources. */
  #signed: { roll: Managed['roll']; stored: PeopleFile; names: SignedNames } | undefined

  /** @throws PeopleError damaged */
  constructor(options: PeopleOptions) {
    this.#options = options
    this.#stored = readState(options.file, 'people.json') ?? { friends: [], bans: [], invitations: [] }
  }

  get view(): PeopleView {
    const { friends } = this.#stored
    const invitations = this.#invitations()
      .filter(({ usedBy }) => usedBy === undefined)
      .map(({ name, createdAt, expiresAt }) => ({ name, createdAt, expiresAt }))
    const { friendsProviders } = this
    return { friends, bans: this.#bans(), invitations, ...(friendsProviders && { friendsProviders }) }
  }

  /** The providers of friends' join tokens, each with the friend's name. Undefined if there are none. */
  get friendsProviders(): Record<PeerId, string> | undefined {
    const entries = Object.entries(this.#stored.providers ?? {}).flatMap(([owner, peers]) => {
      const name = this.nameOf(owner)
      return name === undefined || this.#banOf(owner) !== undefined ? [] : peers.map((peer) => [peer, nameKey(name)])
    })
    return entries.length === 0 ? undefined : Object.fromEntries(entries)
  }

  /** Replaces the providers of a friend's machine. @throws PeopleError unsaved */
  setProviders(owner: PeerId, peers: PeerId[]): void {
    const { [owner]: previous = [], ...others } = this.#stored.providers ?? {}
    if (previous.join() === peers.join()) return
    this.#save({ ...this.#stored, providers: peers.length === 0 ? others : { ...others, [owner]: peers } })
  }

  /** Undefined unless the network is managed. */
  get signedNames(): SignedNames | undefined {
    const { id, roll } = this.#options.managed ?? {}
    if (id === undefined || roll === undefined) return undefined
    const stored = this.#stored
    if (this.#signed?.roll !== roll || this.#signed.stored !== stored)
      this.#signed = { roll, stored, names: signedNamesOf(id, roll, stored.memberNetworks ?? {}) }
    return this.#signed.names
  }

  /** Binds each `member:NAME` among these entries to this network, unless it is bound. @throws PeopleError unsaved */
  bindNames(entries: readonly string[]): void {
    const stored = this.#withBoundNames(entries)
    if (stored !== this.#stored) this.#save(stored)
  }

  #withBoundNames(entries: readonly string[]): PeopleFile {
    const { id } = this.#options.managed ?? {}
    const { memberNetworks = {} } = this.#stored
    const unbound = entries.filter((entry) => isMemberEntry(entry) && !Object.hasOwn(memberNetworks, entry))
    if (id === undefined || unbound.length === 0) return this.#stored
    const added = Object.fromEntries(unbound.map((entry) => [entry, id]))
    return { ...this.#stored, memberNetworks: { ...memberNetworks, ...added } }
  }

  /** Accepts a `member:NAME` from a command, and returns that person's machines. @throws PeopleError unknown */
  acceptMember(entry: string): PeerId[] {
    const members = this.signedNames?.current
    const problem = memberProblem(members, entry)
    if (problem !== undefined) throw new PeopleError(PeopleErrorCode.unknown, problem)
    this.bindNames([entry])
    return machinesOfMember(members, entry)
  }

  /** The owner's name for the friend who has this machine. */
  nameOf(peer: PeerId): string | undefined {
    return this.#ownerOf(peer)?.name
  }

  /** Machines whose jobs may run here because their owner is a friend. */
  get friendly(): PeerId[] {
    return this.#stored.friends.flatMap(({ machines }) => machines.map(({ peer }) => peer))
  }

  /** Machines whose jobs may not run here, whatever else allows them. */
  get banned(): PeerId[] {
    return [...new Set(this.#bans().flatMap(({ peers }) => peers))]
  }

  /** A member's ban also has the machines that were admitted after it. */
  #bans(): Ban[] {
    const members = this.signedNames?.current
    return this.#stored.bans.map(({ member, ...ban }) => ({
      ...ban,
      peers: [...new Set([...ban.peers, ...machinesOfMember(members, member ?? ban.name)])]
    }))
  }

  get memberNetworks(): NameBindings {
    return this.#stored.memberNetworks ?? {}
  }

  /** On a deputy's node, replaces the lists by its user's. Her mandate is stored elsewhere. */
  adopt({
    friends,
    bans,
    own,
    memberNetworks
  }: Required<Pick<PeopleFile, 'friends' | 'bans' | 'own' | 'memberNetworks'>>): void {
    this.#stored = { friends, bans, own, memberNetworks, invitations: [] }
    this.#options.onChange()
  }

  get removed(): Party[] {
    return this.#stored.removed ?? []
  }

  get own(): PeerId[] {
    return this.#stored.own ?? []
  }

  /** Marks a peer ID, or a person's current machines, as the owner's. @throws PeopleError unknown, banned */
  addOwn(who: string, peers: readonly PeerId[] = this.#machinesOf(who)): void {
    for (const peer of peers) this.checkNotBanned(peer)
    this.#save({ ...this.#stored, own: [...new Set([...this.own, ...peers])] })
  }

  /** @throws PeopleError unknown */
  removeOwn(who: string, peers: readonly PeerId[] = this.#machinesOf(who)): void {
    const own = this.own.filter((peer) => !peers.includes(peer))
    if (own.length === this.own.length)
      throw new PeopleError(PeopleErrorCode.unknown, `${who} is not marked as yours; \`swarm own\` lists your machines`)
    this.#save({ ...this.#stored, own })
  }

  #machinesOf(who: string): PeerId[] {
    const friend = this.#find(who)
    if (friend === undefined && !PEER_ID.test(who)) throw this.#unknownFriendError(who)
    return friend?.machines.map(({ peer }) => peer) ?? [who]
  }

  /**
   * Creates an invitation for one machine, and returns its key.
   * @throws PeopleError tooMany, banned
   */
  invite(name: string, expiresAt: number): string {
    const invitations = this.#invitations()
    if (invitations.length >= MAX_INVITATIONS)
      throw new PeopleError(
        PeopleErrorCode.tooMany,
        `there are ${MAX_INVITATIONS} unused invitations; they expire automatically`
      )
    this.checkNotBanned(name)
    this.checkNotReserved(name)
    const friendName = this.#find(name)?.name ?? name
    const key = randomBytes(KEY_BYTES)
    const invitation = { name: friendName, digest: hash('sha256', key), createdAt: this.#options.now(), expiresAt }
    this.#save({ ...this.#stored, invitations: [...invitations, invitation] })
    return key.toString('base64url')
  }

  /** Ends the unused invitations of this name, and returns them. A friend of that name stays. @throws PeopleError unknown */
  withdraw(name: string): OpenInvitation[] {
    const open = this.view.invitations.filter((each) => isSameName(each.name, name))
    if (open.length === 0)
      throw new PeopleError(
        PeopleErrorCode.unknown,
        `${name} has no open invitation; it may have been used, and \`swarm friends\` lists who has joined`
      )
    const invitations = this.#invitations().filter((each) => each.usedBy !== undefined || !isSameName(each.name, name))
    this.#save({ ...this.#stored, invitations })
    return open
  }

  /** Whether the key belongs to an invitation that no machine has used yet. */
  isUnused(key: string): boolean {
    const digest = hash('sha256', Buffer.from(key, 'base64url'))
    return this.#invitations().some((each) => each.digest === digest && each.usedBy === undefined)
  }

  /** Redeems an invitation's key for a machine. Returns the friend, or undefined if the key is not valid. */
  admit(key: string, machine: Machine): Friend | undefined {
    const digest = hash('sha256', Buffer.from(key, 'base64url'))
    const invitation = this.#invitations().find((each) => each.digest === digest)
    if (invitation === undefined || (invitation.usedBy ?? machine.peer) !== machine.peer) return undefined
    if (this.#banOf(machine.peer) !== undefined || this.#banOf(invitation.name) !== undefined) return undefined
    // A stored invitation may have a name that is reserved now.
    if (this.#isReserved(invitation.name)) return undefined
    const invitations = this.#stored.invitations.map((each) =>
      each.digest === digest ? { ...each, usedBy: machine.peer } : each
    )
    return this.#befriend(invitation.name, machine, invitations)
  }

  /**
   * Rejects the name `attested`: a new friend with that name would get the jobs and datasets that `--only attested`
   * reserves for attested machines.
   * @throws PeopleError with the code `badRule`
   */
  checkNotReserved(name: string): void {
    if (this.#isReserved(name))
      throw new PeopleError(PeopleErrorCode.badRule, `the name ${name} is reserved for --only attested; choose another`)
  }

  #isReserved(name: string): boolean {
    return nameKey(name) === ATTESTED && this.#find(name) === undefined
  }

  /** Adds a machine to a friend, who is created if necessary. @throws PeopleError tooMany */
  befriend(name: string, machine: Machine): Friend {
    return this.#befriend(name, machine, this.#stored.invitations)
  }

  #befriend(requestedName: string, machine: Machine, invitations: StoredInvitation[]): Friend {
    const name = this.#find(requestedName)?.name ?? requestedName
    // A machine belongs to one friend only, so remove it from any previous one.
    const others = this.#stored.friends.map((friend) => ({
      ...friend,
      machines: friend.machines.filter(({ peer }) => peer !== machine.peer)
    }))
    const existing = others.find((friend) => friend.name === name) ?? {
      name,
      machines: [],
      sinceAt: this.#options.now()
    }
    const friend = { ...existing, machines: [...existing.machines, machine] }
    if (others.length >= MAX_FRIENDS || friend.machines.length > MAX_MACHINES)
      throw new PeopleError(
        PeopleErrorCode.tooMany,
        `this node allows at most ${MAX_FRIENDS} friends with ${MAX_MACHINES} machines each; remove one with \`swarm friend remove\``
      )
    const friends = [...others.filter((each) => each.name !== name && each.machines.length > 0), friend]
    const bans = this.#stored.bans.map((ban) =>
      ban.name === name ? { ...ban, peers: [...new Set([...ban.peers, machine.peer])] } : ban
    )
    const replaced = this.#ownerOf(machine.peer)
    const isRenamed = replaced !== undefined && !friends.some((each) => each.name === replaced.name)
    const removed = isRenamed ? { removed: this.#removedListWith(replaced) } : {}
    this.#save({ ...this.#stored, friends, bans, invitations, ...removed })
    return friend
  }

  /** Updates the addresses of a friend's machine. */
  seen(peer: PeerId, addrs: string[]): void {
    const storedMachine = this.#stored.friends
      .flatMap(({ machines }) => machines)
      .find((machine) => machine.peer === peer)
    if (storedMachine === undefined || addrs.length === 0 || storedMachine.addrs.join() === addrs.join()) return
    const friends = this.#stored.friends.map((friend) => ({
      ...friend,
      machines: friend.machines.map((machine) => (machine.peer === peer ? { peer, addrs } : machine))
    }))
    this.#save({ ...this.#stored, friends })
  }

  /** Removes a friend, or revokes an unused invitation. @throws PeopleError unknown */
  remove(name: string): Friend {
    const friend = this.#find(name) ?? this.#invitedFriend(name)
    if (friend === undefined) throw this.#unknownFriendError(name)
    const friends = this.#stored.friends.filter((each) => each !== friend)
    const invitations = this.#stored.invitations.filter((each) => !isSameName(each.name, friend.name))
    const own = this.own.filter((peer) => !friend.machines.some((machine) => machine.peer === peer))
    const kept = Object.entries(this.#stored.providers ?? {}).filter(([owner]) => this.#ownerOf(owner) !== friend)
    const providers = Object.fromEntries(kept)
    this.#save({ ...this.#stored, friends, invitations, own, providers, removed: this.#removedListWith(friend) })
    return friend
  }

  /**
   * Adds a friend to the removed list. An earlier entry with the same name is merged only if it shares a machine;
   * otherwise it is a different user.
   */
  #removedListWith({ name, machines }: Friend): Party[] {
    const peers = machines.map(({ peer }) => peer)
    const earlier = this.removed.filter(
      (each) => isSameName(each.name, name) && each.peers.some((peer) => peers.includes(peer))
    )
    const others = this.removed
      .filter((each) => !earlier.includes(each))
      .map((each) => ({ ...each, peers: each.peers.filter((peer) => !peers.includes(peer)) }))
    const person = { name, peers: [...new Set([...earlier.flatMap((each) => each.peers), ...peers])] }
    return [...others, ...(peers.length > 0 ? [person] : [])].slice(-MAX_FRIENDS)
  }

  /**
   * Bans a friend or member with all their machines, or one machine by its peer ID.
   * @param advice what to do if `who` is unknown
   * @param member the friend's `member:NAME`, if she is both
   * @throws PeopleError unknown, own
   */
  ban(
    who: string,
    self: PeerId,
    { advice, member }: Partial<Record<'advice' | 'member', string | undefined>> = {}
  ): Ban {
    const { name, peers } = this.#partyToBan(who, self, advice)
    const existing = this.#stored.bans.find((each) => each.name === name)
    const ban: StoredBan = { ...(existing ?? { name, peers, sinceAt: this.#options.now() }) }
    // The owner's other machine may be her friend, under her own name.
    if (member !== undefined && !machinesOfMember(this.signedNames?.current, member).includes(self)) ban.member = member
    const bans = [...this.#stored.bans.filter((each) => each !== existing), ban]
    const invitations = this.#stored.invitations.filter((each) => !isSameName(each.name, name))
    this.#save({ ...this.#withBoundNames(member === undefined ? [] : [member]), bans, invitations })
    return this.#bans().find((each) => each.name === name) ?? ban
  }

  #partyToBan(who: string, self: PeerId, advice: string | undefined): Party {
    const entry = nameKey(who)
    if (isMemberEntry(entry)) {
      const peers = this.acceptMember(entry)
      if (!peers.includes(self)) return { name: entry, peers }
      throw new PeopleError(PeopleErrorCode.own, `you are ${entry}; to ban one of your machines, use its peer ID`)
    }
    const friend = this.#find(who) ?? this.#ownerOf(who) ?? this.#invitedFriend(who)
    if (friend === undefined && !PEER_ID.test(who)) throw this.#unknownFriendError(who, advice)
    if (who === self) throw new PeopleError(PeopleErrorCode.own, "this is this node's own peer ID")
    return { name: friend?.name ?? who, peers: friend?.machines.map(({ peer }) => peer) ?? [who] }
  }

  /** @throws PeopleError unknown */
  unban(who: string): Ban {
    const asFriend = this.#stored.bans.find(({ member }) => member === nameKey(who))
    const ban = this.#banOf(who) ?? (asFriend && this.#banOf(asFriend.name))
    if (ban === undefined) {
      const names = this.#stored.bans.map(({ name }) => name).join(', ')
      throw new PeopleError(PeopleErrorCode.unknown, `${who} is not banned${names === '' ? '' : `; banned: ${names}`}`)
    }
    this.#save({ ...this.#stored, bans: this.#stored.bans.filter(({ name }) => name !== ban.name) })
    return ban
  }

  /**
   * @param who a name or a peer ID
   * @throws PeopleError banned
   */
  checkNotBanned(who: string): void {
    const ban = this.#banOf(who)
    if (ban === undefined) return
    throw new PeopleError(PeopleErrorCode.banned, `${ban.name} is banned; first: swarm unban ${ban.name}`)
  }

  #banOf(who: string): Ban | undefined {
    return this.#bans().find(({ name, peers }) => isSameName(name, who) || peers.includes(who))
  }

  /** An invited user who has not joined yet. */
  #invitedFriend(name: string): Friend | undefined {
    const invitation = this.#invitations().find((each) => isSameName(each.name, name))
    return invitation && { name: invitation.name, machines: [], sinceAt: invitation.createdAt }
  }

  #find(name: string): Friend | undefined {
    return this.#stored.friends.find((friend) => isSameName(friend.name, name))
  }

  #ownerOf(peer: string): Friend | undefined {
    return this.#stored.friends.find(({ machines }) => machines.some((machine) => machine.peer === peer))
  }

  #invitations(): StoredInvitation[] {
    const now = this.#options.now()
    return this.#stored.invitations.filter(({ expiresAt }) => expiresAt > now)
  }

  #unknownFriendError(name: string, advice?: string): PeopleError {
    const names = this.#stored.friends.map((friend) => friend.name).join(', ')
    const hint = names === '' ? 'invite one with `swarm invite NAME`' : `your friends are ${names}`
    const problem = this.signedNames === undefined || advice === undefined ? 'no friend' : 'no friend or member'
    return new PeopleError(PeopleErrorCode.unknown, `${problem} named ${name}: ${advice ?? hint}`)
  }

  /** A change applies only once it is saved, because a ban must survive a restart. @throws PeopleError unsaved */
  #save(stored: PeopleFile): void {
    const { file, onChange } = this.#options
    try {
      writeState(file, stored)
    } catch (cause) {
      const message = `nothing was changed, because ${file} cannot be written (${(cause as Error).message}); free some space there, then repeat the command`
      throw new PeopleError(PeopleErrorCode.unsaved, message, { cause })
    }
    this.#stored = stored
    onChange()
  }
}

/** Compares names case-insensitively. */
export function isSameName(name: string, other: string): boolean {
  return name === other || name.toLowerCase() === other.toLowerCase()
}
