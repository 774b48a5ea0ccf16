/**
 * The API for friends and bans: creates and accepts invitations, and provides the contact lists for the node's other
 * components.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { ATTESTED, type Contacts, type Relation } from '../../../protocol/contacts.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import { relationOf } from '../../../protocol/requester/audience.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import type { Config } from '../../core/config/index.ts'
import type { Roster } from '../../core/config/membership.ts'
import { omitUndefined } from '../../core/given.ts'
import { isSameNetwork } from '../../core/networks/networks.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import {
  ANYONE,
  bareName,
  defaultOnly,
  FRIEND_NAME,
  isMemberEntry,
  nameKey,
  ONLY_KEYWORDS
} from '../../core/text/only.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { InvitationError } from '../invitations/invitation.ts'
import { askPeer, type ConnectionHandler, respondTo } from '../peer-requests/request.ts'
import { checkRule, DEFAULT_RULE, parseRule, storedRule } from './audience-rules.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { type FriendInvitation, decodeFriendInvitation, encodeFriendInvitation, membersOnly } from './friend-text.ts'
import type { MemberNames } from './member-names.ts'
import { claimAdvice, type KnownName, type Meaning, personsIn, resolveName } from './names.ts'
import { Parties, type Party } from './parties.ts'
import { type Ban, type Friend, isSameName, MAX_NAME_CHARS, type People, type PeopleView } from './people.ts'
import { machinesOfMember, type Managed, memberAdvice } from './signed-names.ts'

/** Each address makes the invitation longer. The best addresses come first. */
const MAX_ADDRS = 2
const HANDSHAKE_TIMEOUT_MS = 20_000

export interface PeopleNodeOptions {
  people: People
  members: Pick<MemberNames, 'all'> & Partial<Pick<MemberNames, 'shown'>>
  /** The names in the list of machines. */
  machineNames?: () => ReadonlyArray<[PeerId, string]>
  config: Pick<Config, 'dataDir' | 'only'>
  network: string
  isPrivate: boolean
  /** The private network's secret. */
  secret?: Uint8Array | undefined
  tickets: Pick<Tickets, 'id' | 'isNonMember'> & Pick<Managed, 'accessOf'>
  /** This machine's public name. */
  name: () => string
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn' | 'peers'>
  client: Pick<TransferClient, 'service'>
  /** Ephemeral nodes, such as CI runners, that use a friend's project key. */
  guests: Guests
  /** The link to the owner whose join token this node used. `roster` lists that owner's machines, friends and bans. */
  ownerLink: { readonly roster: Roster; checkMayInvite: () => void }
  /** Machines that have joined with this node's tokens. They run its jobs, and may not submit any. */
  ownTokens: {
    readonly machines: Array<{ peer: PeerId; name: string; token: string; mine: boolean }>
    readonly revoked: readonly PeerId[]
    readmit: (peer: PeerId) => void
  }
  /** The joined machines whose TPM quotes are currently valid. */
  attested: () => ReadonlyArray<{ peer: PeerId; image: string }>
  /** Machines that run this node's jobs because this node uses a project key. */
  hosts: () => Array<{ peer: PeerId; name: string }>
  /** Set on a deputy's node. */
  mandate?: { readonly contacts: Pick<Contacts, 'members' | 'onlyIfNamed' | 'confinedTo'> } | undefined
  /** Called when `only` changes. */
  onOnlyChange?: () => void
}

/** See `node/jobs/projects/guests.ts`. */
interface Guests {
  /** The guests whose jobs may run here. */
  readonly peers: PeerId[]
  readonly deputies: Array<{ peer: PeerId; user: PeerId; isRevoked: boolean }>
  userOf: (peer: PeerId) => PeerId | undefined
  peersOf: (owners: readonly PeerId[]) => PeerId[]
  projectOf: (peer: PeerId) => { name: string; owner: PeerId } | undefined
}

/** The message that two machines exchange when their owners become friends. */
const GreetingSchema = z.object({
  name: z.string().transform((name) => name.slice(0, MAX_NAME_CHARS)),
  addrs: z.array(z.string()).transform((addrs) => addrs.slice(0, MAX_ADDRS))
})
type Greeting = z.infer<typeof GreetingSchema>

export class PeopleNode {
  readonly #options: PeopleNodeOptions
  #only: string

  constructor(options: PeopleNodeOptions) {
    this.#options = options
    this.#only = options.config.only
  }

  /**
   * The default `--only` value, which limits the providers that may see a job. Empty until the owner has chosen one.
   */
  get only(): string {
    return this.#only
  }

  set only(only: string) {
    this.#only = only
    this.#options.onOnlyChange?.()
  }

  /** The rule that takes the place of `only` until the owner has chosen one, if this network needs it. */
  get defaultRule(): AudienceRule | undefined {
    return this.#only === '' ? this.ruleForOldJobs : undefined
  }

  /** The rule for jobs that have none, because they were submitted in the open network or by 0.8.0. */
  get ruleForOldJobs(): AudienceRule | undefined {
    const { network, isPrivate } = this.#options
    return nameKey(this.#only) === ANYONE || defaultOnly(network, isPrivate) === ANYONE ? undefined : DEFAULT_RULE
  }

  /**
   * Saves friends' current addresses. Only outbound connections count, because an inbound one comes from a port that
   * accepts no connections.
   */
  renew(): void {
    const { people, p2p } = this.#options
    for (const { peer, addrs, connected, direction } of p2p.peers())
      if (connected && direction === 'outbound') people.seen(peer, addrs.slice(0, MAX_ADDRS).map(withoutPeer))
  }

  /** Passes friends' stored addresses to the network layer, so that the node finds them however long it was offline. */
  restoreAddresses(): void {
    const { people, p2p } = this.#options
    for (const { machines } of people.view.friends) for (const { peer, addrs } of machines) p2p.learn(peer, addrs)
  }

  get view(): PeopleView {
    return this.#options.people.view
  }

  /** Creates an invitation for one machine of a friend. @throws PeopleError */
  invite(name: string, expiresAt: number): string {
    const { people, network, secret, tickets, p2p } = this.#options
    this.#options.ownerLink.checkMayInvite()
    if (tickets.isNonMember(p2p.self)) throw membersOnly(network)
    const key = people.invite(name, expiresAt)
    const access = tickets.id === undefined ? { secret } : { managed: { id: tickets.id } }
    return encodeFriendInvitation({ network, ...access, peer: p2p.self, addrs: this.#addrs(), key })
  }

  /** Accepts an invitation, after which each side can run jobs on the other. @throws InvitationError, PeopleError */
  async join(text: string, name?: string): Promise<Friend> {
    const { people, p2p } = this.#options
    this.#options.ownerLink.checkMayInvite()
    const invitation = decodeFriendInvitation(text)
    if (invitation.peer === p2p.self)
      throw new InvitationError('this invitation was created by this node: use it on another node')
    this.#checkNetwork(invitation)
    people.checkNotBanned(invitation.peer)
    if (name !== undefined) {
      people.checkNotBanned(name)
      people.checkNotReserved(name)
    }
    p2p.learn(invitation.peer, invitation.addrs)
    const greeting = await this.#handshake(invitation)
    const friendName = name ?? people.nameOf(invitation.peer) ?? this.#uniqueName(greeting.name, invitation.peer)
    this.#options.ownTokens.readmit(invitation.peer)
    return people.befriend(friendName, { peer: invitation.peer, addrs: greeting.addrs })
  }

  /** Members that have not confirmed an upgrade still invite with the secret. @throws InvitationError */
  #checkNetwork(invitation: FriendInvitation): void {
    const { network, secret, tickets, p2p } = this.#options
    if (invitation.network !== network)
      throw new InvitationError(
        `your friend's node is in the network ${invitation.network}, and this one in ${network}: switch this node to that network with \`swarm join --yes INVITATION\``
      )
    const theirs = { secret: invitation.secret, id: invitation.managed?.id }
    if (theirs.id !== undefined && (theirs.id !== tickets.id || tickets.isNonMember(p2p.self)))
      throw membersOnly(network)
    const isEitherPrivate = (secret ?? tickets.id ?? theirs.secret) !== undefined
    if (isEitherPrivate && !isSameNetwork(theirs, { secret, id: tickets.id }))
      throw new InvitationError(
        `your friend's node and this one are in two networks that are both called ${network}: switch this node to your friend's network with \`swarm join --yes INVITATION\``
      )
  }

  /**
   * Makes a self-reported name unique, so that a new friend neither impersonates another user nor inherits a ban on
   * that name.
   */
  #uniqueName(claimedName: string, peer: PeerId): string {
    const { friends, bans, invitations } = this.view
    const members = this.#options.people.signedNames?.all ?? {}
    const former = this.#options.people.removed.filter(({ peers }) => !peers.includes(peer))
    const taken = new Set([
      ...ONLY_KEYWORDS,
      ATTESTED,
      ...Object.values(members).flatMap((entry) => (entry === members[peer] ? [] : bareName(entry))),
      ...[...friends, ...former, ...bans, ...invitations].map(({ name }) => nameKey(name))
    ])
    const requested = FRIEND_NAME.test(claimedName) ? claimedName : 'friend'
    for (let number = 2; ; number++) {
      const name = taken.has(nameKey(requested)) ? `${requested.slice(0, MAX_NAME_CHARS - 5)}-${number}` : requested
      if (!taken.has(nameKey(name))) return name
    }
  }

  async #handshake({ peer, key }: FriendInvitation): Promise<Greeting> {
    const isRefused = (error: unknown): boolean =>
      error instanceof TransferError && error.code === TransferErrorCode.refused
    try {
      const request = { peer, key, body: this.#greeting(), schema: GreetingSchema, timeoutMs: HANDSHAKE_TIMEOUT_MS }
      const ask = async (): Promise<Greeting> => await askPeer(this.#options.client, request)
      // A connection that is still new can be dropped under the request. Presenting a key again is harmless.
      return await ask().catch(async (error: unknown) => {
        if (isRefused(error)) throw error
        return await ask()
      })
    } catch (cause) {
      const problem = cause instanceof z.ZodError ? 'it sent an unexpected response' : (cause as Error).message
      const message = isRefused(cause)
        ? 'this invitation is no longer valid, or another machine has used it: ask for a new one'
        : `your friend's machine cannot be reached (${problem}): it must be online while you join`
      throw new InvitationError(message, { cause })
    }
  }

  /**
   * Handles a machine that presents a friend invitation's key: adds it as a friend, and returns the handler for its
   * connection. Returns undefined for other keys.
   */
  admit(key: string, from: PeerId): ConnectionHandler | undefined {
    const { people, p2p, ownTokens, tickets } = this.#options
    if (tickets.isNonMember(from)) return undefined
    const isUnused = people.isUnused(key)
    const friend = people.admit(key, { peer: from, addrs: [] })
    if (friend === undefined) return undefined
    // Only a new invitation readmits a machine whose token was revoked.
    if (isUnused) ownTokens.readmit(from)
    return respondTo(from, {
      schema: GreetingSchema,
      respond: ({ addrs }) => {
        people.seen(from, addrs)
        p2p.learn(from, addrs)
        return this.#greeting()
      }
    })
  }

  withdraw(name: string): PeopleView['invitations'] {
    return this.#options.people.withdraw(name)
  }

  removeFriend(name: string): Friend {
    return this.#options.people.remove(name)
  }

  /** Bans a user. The result also lists the nodes that use that user's project keys and tickets. */
  ban(who: string): Ban {
    const { people, guests, p2p } = this.#options
    // Her next deputy would have another peer ID.
    const user = guests.userOf(who) ?? who
    const target = user === p2p.self ? who : user
    const { friend, member } = this.#personNamed(people.nameOf(target) ?? target) ?? {}
    const advice = this.#adviceFor(target, 'run: swarm ban')
    const ban =
      friend === undefined
        ? people.ban(member ?? target, p2p.self, { advice })
        : people.ban(target, p2p.self, { advice, member })
    return this.#withDependents(ban)
  }

  /** Bans the person whose machine, deputy or CI runner this is. @throws PeopleError own */
  banUserOf(peer: PeerId): Ban {
    const { people, p2p } = this.#options
    if (peer === p2p.self || this.yourMachines.includes(peer))
      throw new PeopleError(PeopleErrorCode.own, `this machine is yours; to ban it alone, run: swarm ban ${peer}`)
    const user = this.#machineBehind(peer)
    const member = ownValue(people.signedNames?.current, user)
    if (people.nameOf(user) === undefined) return this.ban(member ?? user)
    // A friend may be a member under another name.
    return this.#withDependents(people.ban(user, p2p.self, { member }))
  }

  /** The other nodes that work for this node's owner: her machines, deputies and CI runners. */
  get yourMachines(): PeerId[] {
    const { people, guests, ownTokens, p2p } = this.#options
    const members = people.signedNames?.current
    const machines = [
      ...this.owners,
      ...people.own,
      ...ownTokens.machines.map(({ peer }) => peer),
      ...machinesOfMember(members, members?.[p2p.self] ?? '')
    ]
    const guestPeers = guests.peersOf([p2p.self, ...machines]).filter((peer) => this.#machineBehind(peer) !== peer)
    return [...new Set([...machines, ...guestPeers])].filter((peer) => peer !== p2p.self)
  }

  /** The machine that a deputy or CI runner works for. A person's machine is hers, whoever's key it has shown. */
  #machineBehind(peer: PeerId): PeerId {
    const { people, guests } = this.#options
    const isPersons = (people.nameOf(peer) ?? people.signedNames?.all[peer]) !== undefined
    return isPersons ? peer : (guests.projectOf(peer)?.owner ?? peer)
  }

  #withDependents(ban: Ban): Ban {
    return { ...ban, peers: [...new Set([...ban.peers, ...this.#dependentsOf(ban.peers)])] }
  }

  /** The nodes that use the project keys of these machines, or hold their tickets. */
  #dependentsOf(issuers: readonly PeerId[]): PeerId[] {
    const { guests, tickets, p2p } = this.#options
    const hasTicket = (peer: PeerId): boolean => {
      const access = tickets.accessOf(peer)
      return access !== undefined && 'issuer' in access && issuers.includes(access.issuer)
    }
    const candidates = tickets.id === undefined || issuers.length === 0 ? [] : p2p.peers()
    return [...guests.peersOf(issuers), ...candidates.map(({ peer }) => peer).filter(hasTicket)]
  }

  unban(who: string): Ban {
    const { member } = this.resolve(who) ?? {}
    const isBanned = (name: string): boolean => this.view.bans.some((ban) => isSameName(ban.name, name))
    return this.#options.people.unban(member !== undefined && !isBanned(who) ? member : who)
  }

  /** The owner's other machines: marked manually, or joined with a `mine` token. */
  get own(): Array<{ peer: PeerId; friend?: string }> {
    return this.#ownPeers().map((peer) => ({ peer, ...this.friendWith(peer) }))
  }

  #ownPeers(): PeerId[] {
    const { people, ownTokens } = this.#options
    return [...new Set([...people.own, ...ownTokens.machines.flatMap(({ peer, mine }) => (mine ? peer : []))])]
  }

  setOwn(who: string, isOwn: boolean): void {
    const { people, p2p } = this.#options
    if (who === p2p.self)
      throw new PeopleError(PeopleErrorCode.own, 'this node is always yours; use the peer ID of another machine')
    const joined = this.#options.ownTokens.machines.find(({ peer, mine }) => mine && peer === who)
    if (!isOwn && joined !== undefined)
      throw new PeopleError(
        PeopleErrorCode.own,
        `this machine is yours by its join token; ban it, or run: swarm token revoke ${joined.token}`
      )
    const { member, peers } = this.#personNamed(who) ?? {}
    const ofMember = member === undefined ? undefined : peers?.filter((peer) => peer !== p2p.self)
    if (isOwn) people.addOwn(who, ofMember)
    else people.removeOwn(who, ofMember)
  }

  /**
   * The lists that determine where this node's jobs may run. Machines that accept its project key or joined with its
   * tokens count as friends.
   */
  get contacts(): Contacts {
    const { people, p2p, hosts, config, ownTokens, isPrivate } = this.#options
    const mandated = this.#options.mandate?.contacts
    const signed = people.signedNames?.current
    const members = signed && { ...mandated?.members, ...signed }
    const joined = ownTokens.machines.map(({ peer, token }) => ({ peer, name: token }))
    const { friendsProviders } = people
    const attested = this.#options.attested().filter((verdict) => joined.some(({ peer }) => peer === verdict.peer))
    return {
      ...mandated,
      mine: [p2p.self, ...this.#ownPeers()],
      friends: Object.fromEntries(
        [...hosts(), ...joined, ...this.#friendMachines()].map(({ peer, name }) => [peer, nameKey(name)])
      ),
      ...(friendsProviders && { friendsProviders }),
      ...(members && { members }),
      banned: [...this.banned, ...ownTokens.revoked],
      ...(attested.length > 0 && { attested: Object.fromEntries(attested.map(({ peer, image }) => [peer, image])) }),
      ...(isPrivate && { isPrivate: true }),
      ...(isOwnerOnly(config.dataDir) ? { confinedTo: p2p.self } : {})
    }
  }

  /** The current names for receipts and bills. */
  get parties(): Parties {
    const { people, members, p2p } = this.#options
    const { [p2p.self]: _, ...signed } = people.signedNames?.all ?? {}
    const names = { friends: this.contacts.friends, removed: people.removed, signed, claimed: members.all }
    return new Parties({ ...names, deputies: this.deputies, self: p2p.self })
  }

  /** Every name of every machine, for `resolveName`. */
  get known(): KnownName[] {
    const { people, members, machineNames, p2p } = this.#options
    const { friends, members: current = {} } = this.contacts
    // A removed member keeps her name, so that her ban can be lifted and no machine takes it.
    const present = new Set(Object.values(current))
    const removed = Object.entries(people.signedNames?.all ?? {}).filter(([, member]) => !present.has(member))
    const claims = [...members.all, ...(members.shown ?? []), ...(machineNames?.() ?? [])]
    const friendNames = new Set(Object.values(friends))
    const former = people.removed.filter(({ name }) => !friendNames.has(nameKey(name)))
    return [
      ...personsIn({ friends, members: { ...Object.fromEntries(removed), ...current } }),
      ...former.flatMap(({ name: friend, peers }) => [{ friend }, ...peers.map((peer) => ({ peer, friend }))]),
      ...this.view.invitations.map(({ name }) => ({ friend: name })),
      ...claims.flatMap(([peer, name]) => (peer === p2p.self ? [] : { peer, name })),
      ...p2p.peers().map(({ peer }) => ({ peer }))
    ]
  }

  readonly resolve = (text: string): Meaning | undefined => resolveName(text, this.known)

  /** Undefined for a former or invited friend: her name grants nothing, and no member inherits it. */
  readonly #personNamed = (name: string): Meaning | undefined => {
    const meaning = this.resolve(name)
    if (meaning?.by !== 'person') return undefined
    const { friend } = meaning
    return friend === undefined || Object.values(this.contacts.friends).includes(friend) ? meaning : undefined
  }

  /**
   * Finds a friend or member, or takes a peer ID. A member's name is returned as `member:NAME`. `allow` has her entries
   * for that setting, in which only a member's follows her to later machines.
   * @throws PeopleError with the code `unknown`, also for a name that a machine gave itself
   */
  findVerified(who: string): Party & { allow: string[] } {
    const meaning = this.resolve(who)
    if (meaning?.by === 'id') return { name: who, peers: meaning.peers, allow: meaning.peers }
    const { friend, member, peers } = this.#personNamed(who) ?? {}
    if (peers === undefined) {
      const problem =
        meaning?.by === 'person' ? `you have no friend named ${who}` : `no friend or member is named ${who}`
      const advice = this.#adviceFor(who, 'use') ?? '`swarm friends` lists your friends'
      throw new PeopleError(PeopleErrorCode.unknown, `${problem}; ${advice}`)
    }
    const { friends } = this.contacts
    const ofFriend = friend === undefined ? [] : peers.filter((peer) => friends[peer] === friend)
    return { name: member ?? friend ?? who, peers, allow: member === undefined ? ofFriend : [member, ...ofFriend] }
  }

  /** What to do about a name that means no friend or member. */
  #adviceFor(who: string, step: string): string | undefined {
    const { signedNames } = this.#options.people
    return (
      memberAdvice(signedNames?.current, who) ??
      claimAdvice(this.resolve(who), step) ??
      (signedNames && '`swarm network members` lists the members')
    )
  }

  /** In a managed network, the name of the member who has this machine, deputy or CI runner, even after her removal. */
  memberOf(peer: PeerId): string | undefined {
    const entry = this.#options.people.signedNames?.all[this.#machineBehind(peer)]
    return entry && bareName(entry)
  }

  /** The deputies that have shown their pass here. */
  get deputies(): Guests['deputies'] {
    return this.#options.guests.deputies
  }

  /** The member whose share each requester uses. A project's runners use that of its owner. */
  get memberShares(): Record<PeerId, string> {
    const { people, guests } = this.#options
    const members = people.signedNames?.current ?? {}
    const runners = guests.peers.flatMap((peer) => {
      const owner = members[this.#machineBehind(peer)]
      return owner === undefined ? [] : [[peer, owner]]
    })
    return { ...Object.fromEntries(runners), ...members }
  }

  relationOf(peer: PeerId): Relation {
    return relationOf(this.contacts, peer)
  }

  /** Converts a typed `--only` value into the form that is stored. */
  storedRule(text: string): string {
    return storedRule(text, this.#personNamed)
  }

  /** Validates a typed `--only` value, and returns the form that is stored. @throws PeopleError badRule */
  checkRule(text: string): string {
    const stored = this.storedRule(text)
    checkRule(stored, this.contacts, this.resolve)
    this.#options.people.bindNames(parseRule(stored)?.names ?? [])
    return stored
  }

  /** Binds the members' names in a job's rules to this network, since it can be repeated in another. */
  bindRules(rules: readonly AudienceRule[]): void {
    this.#options.people.bindNames(rules.flatMap(({ names }) => names))
  }

  /** Validates new entries of the `allow` setting. @throws PeopleError unknown */
  checkAllowed(entries: readonly string[]): void {
    for (const entry of entries.filter(isMemberEntry)) this.#options.people.acceptMember(entry)
  }

  /** Replaces each `member:NAME` in the `allow` setting by that person's machines. */
  expandAllowed(allow: readonly string[]): string[] {
    const members = this.#options.people.signedNames?.current
    return allow.flatMap((entry) => (isMemberEntry(entry) ? machinesOfMember(members, entry) : entry))
  }

  /** Binds the members' names in the settings to this network, since they may have been set while no node ran. */
  bindSettings(allow: readonly string[]): void {
    try {
      this.#options.people.bindNames([...allow, ...(parseRule(this.only)?.names ?? [])])
    } catch {
      // A full disk must not stop the node. The next start tries again.
    }
  }

  #friendMachines(): Array<{ peer: PeerId; name: string }> {
    return this.view.friends.flatMap(({ name, machines }) => machines.map(({ peer }) => ({ peer, name })))
  }

  /** Returns `{ friend: name }` with the name of the friend who owns this machine, or `{}` for a stranger. */
  friendWith(peer: PeerId): { friend?: string } {
    const { people, guests, p2p } = this.#options
    const user = people.nameOf(peer) === undefined ? guests.userOf(peer) : undefined
    if (user === p2p.self) return { friend: 'you' }
    if (user !== undefined) return omitUndefined({ friend: people.nameOf(user) ?? this.#nameByToken(user) })
    const project = guests.projectOf(peer)
    const owner = project && (people.nameOf(project.owner) ?? (project.owner === p2p.self ? 'you' : undefined))
    const friend =
      people.nameOf(peer) ??
      this.#nameByToken(peer) ??
      (owner === undefined ? undefined : `${owner} (${project?.name})`)
    return friend === undefined ? {} : { friend }
  }

  #nameByToken(peer: PeerId): string | undefined {
    const { ownTokens, ownerLink } = this.#options
    const { name, own, friends } = ownerLink.roster
    if (own.includes(peer)) return name
    if (friends.includes(peer)) return `a friend of ${name}`
    const joined = ownTokens.machines.find((machine) => machine.peer === peer)
    return joined && `you (${joined.token})`
  }

  /** The machines of friends and of join tokens that are connected now, with their owners' names. */
  get connected(): Array<{ peer: PeerId; name: string }> {
    const hosts = [
      ...this.#options.hosts(),
      ...this.#options.ownTokens.machines.map(({ peer, name }) => ({ peer, name })),
      ...Object.entries(this.#options.people.friendsProviders ?? {}).map(([peer, name]) => ({ peer, name }))
    ]
    const connected = new Set(this.#options.p2p.peers().flatMap((view) => (view.connected ? view.peer : [])))
    for (const peer of this.banned) connected.delete(peer)
    return [...this.#friendMachines(), ...hosts].filter(({ peer }) => connected.has(peer))
  }

  /** The machines of the user whose join token this node used. Their jobs may always run here. */
  get owners(): PeerId[] {
    return this.#options.ownerLink.roster.own
  }

  /** Machines whose jobs may run here because their owner is a friend. */
  get friendly(): PeerId[] {
    const { people, guests } = this.#options
    return [...people.friendly, ...guests.peers, ...this.#options.ownerLink.roster.friends]
  }

  /** The machines that the owner has manually marked as their own. */
  get marked(): PeerId[] {
    return this.#options.people.own
  }

  /** Whether this machine tells a peer from a stranger: by any of its lists, or as a member of its network. */
  knows(peer: PeerId, allow: readonly string[]): boolean {
    const { isPrivate, tickets } = this.#options
    if (isPrivate && !tickets.isNonMember(peer)) return true
    return [allow, this.owners, this.#ownPeers(), this.friendly, this.banned].some((list) => list.includes(peer))
  }

  /** Machines whose jobs may not run here. */
  get banned(): PeerId[] {
    const { banned } = this.#options.people
    return [...banned, ...this.#dependentsOf(banned), ...this.#options.ownerLink.roster.banned]
  }

  #greeting(): Greeting {
    return { name: this.#options.name(), addrs: this.#addrs() }
  }

  #addrs(): string[] {
    return this.#options.p2p.addrs('invitation').slice(0, MAX_ADDRS).map(withoutPeer)
  }
}
