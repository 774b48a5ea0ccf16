/**
 * A node's membership in a managed network, for its other components. Every node has one, because a private network can
 * be upgraded while the node runs. In any other network, nobody has a role and nobody is removed.
 */
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Access, Refusal } from '../../../protocol/network/members/access.ts'
import type { MemberList } from '../../../protocol/network/members/list.ts'
import {
  type Draft,
  MAX_OVERRIDES,
  type NetworkId,
  type RecordBody,
  type Signer,
  type SignedRecord,
  signRecord,
  type Ticket
} from '../../../protocol/network/members/records.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import type { Config } from '../../core/config/index.ts'
import { type ClosedNetwork, isUnfounded, saveAsMember } from '../../core/networks/networks.ts'
import { isOwnerOnly, noteRecovery } from '../../core/state/recoveries.ts'
import { MemberGate } from '../../network/members/gate.ts'
import { networkKeysOf } from '../../network/members/keys.ts'
import { loadMemberList, memberListsFile, saveMemberList, storedNetworkIds } from '../../network/members/store.ts'
import type { SwarmLibp2p } from '../../network/p2p/swarm-libp2p.ts'
import { MembersError } from './errors.ts'
import { membershipOf, refusalOf } from './membership.ts'
import type { Membership } from './schema.ts'

const FIND_ADMIN_EVERY_MS = 1000

export interface ManagedNetworkOptions {
  config: Pick<Config, 'dataDir' | 'network'>
  closedNetwork: ClosedNetwork | undefined
  identity: Signer
  verify: Verify
  now: () => number
  connect: (peer: PeerId, signal: AbortSignal) => Promise<void>
  onUnwritten: (reason: string) => void
}

export class ManagedNetwork {
  readonly #options: ManagedNetworkOptions
  readonly #listeners = new Set<(added: readonly SignedRecord[]) => void>()
  readonly #stopped = new AbortController()
  #node: SwarmLibp2p | undefined
  #gate: MemberGate | undefined
  #isJoining: boolean
  #findAdminTimer: NodeJS.Timeout | undefined

  constructor(options: ManagedNetworkOptions) {
    this.#options = options
    const { credential } = options.closedNetwork ?? {}
    this.#isJoining = credential !== undefined && credential.ticket === undefined
  }

  /** Call it before libp2p starts. */
  attach(node: SwarmLibp2p): void {
    const { config, closedNetwork: { id, credential } = {}, verify } = this.#options
    this.#node = node
    if (id === undefined) return
    const list = loadMemberList(config.dataDir, networkKeysOf(id, verify))
    // Without its removals, the node would serve former members until it meets a current one.
    if (list.charter === undefined && credential === undefined) noteRecovery(memberListsFile(config.dataDir), 'lost')
    this.#gate = this.#openGate(list)
  }

  /** Call it before libp2p starts. */
  async start(): Promise<void> {
    await this.#gate?.start()
    if (this.#isJoining) void this.#findAdmin()
  }

  stop(): void {
    this.#stopped.abort()
    clearTimeout(this.#findAdminTimer)
    this.#gate?.stop()
  }

  get node(): SwarmLibp2p {
    if (this.#node === undefined) throw new Error('libp2p is not attached yet')
    return this.#node
  }

  /** Undefined unless the network is managed. */
  get id(): NetworkId | undefined {
    return this.#gate?.list.keys.id
  }

  /** A node with a join token or project key knows only the members that it has met. */
  get roll(): Roll | undefined {
    return this.#gate?.list.roll
  }

  get membership(): Membership | undefined {
    const { config, closedNetwork, identity } = this.#options
    const membership = this.#gate && membershipOf(this.#gate, identity.peer, config.network, this.#isJoining)
    if (membership === undefined || !this.#isJoining || !isUnfounded(closedNetwork)) return membership
    const problem = `${config.network} has no admin yet; to finish creating it: swarm network new ${config.network}`
    return { ...membership, problem, isRefused: true }
  }

  /** The reason behind `membership.problem`, if this node was refused. */
  get refusal(): Refusal | undefined {
    return this.#gate && refusalOf(this.#gate, this.#options.identity.peer)
  }

  /** False until the owner confirms a restored list, which may not know that an invitation is used. */
  get mayAdmit(): boolean {
    return !isOwnerOnly(this.#options.config.dataDir)
  }

  get warnings(): string[] {
    const problem = this.membership?.problem
    return problem === undefined ? [] : [problem]
  }

  /** Undefined for a peer that may not connect, and for one that is no member and has not connected since the start. */
  accessOf(peer: PeerId): Access | undefined {
    const access = this.#gate?.accessOf(peer)
    return typeof access === 'string' ? undefined : access
  }

  /** In a private network that is not managed, every peer that can connect is a member. */
  isNonMember(peer: PeerId): boolean {
    return this.roll?.members.has(peer) === false
  }

  /** Whether this node may have nothing more to do with a peer, because that peer or this node has lost its access. */
  isRemoved(peer: PeerId): boolean {
    const { peer: self } = this.#options.identity
    return peer !== self && [peer, self].some((each) => this.#gate?.isRemoved(each) === true)
  }

  /** Whether this node has lost its access. */
  get isSelfRemoved(): boolean {
    return this.#gate?.isRemoved(this.#options.identity.peer) === true
  }

  /** The listener is called after each change of the list, and after an upgrade. Returns a function that removes it. */
  onChange(listener: (added: readonly SignedRecord[]) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** @throws MembersError unless this node is a member of a managed network */
  gateOfMember(): MemberGate {
    const { config, closedNetwork, identity } = this.#options
    if (this.#gate?.list.roll.members.has(identity.peer) === true) return this.#gate
    const nextStep = closedNetwork === undefined ? 'create one: swarm network new NAME' : 'run: swarm network upgrade'
    const { problem = `this node is no member of ${config.network}; run the command on a member's node` } = this
      .membership ?? { problem: `${config.network} is not a managed network, so it has no member list; ${nextStep}` }
    throw new MembersError(problem)
  }

  /** Like `gateOfMember`, but also on a node that was removed. @throws MembersError */
  gateWithCharter(): MemberGate {
    const isFormerMember = this.#gate?.list.roll.admits.has(this.#options.identity.peer) === true
    return isFormerMember && this.#gate !== undefined ? this.#gate : this.gateOfMember()
  }

  /** Signs a record with this node's key, and passes it on. @throws MembersError */
  publish(...drafts: Array<Draft<RecordBody>>): void {
    this.#publishOn(this.gateOfMember(), drafts)
  }

  #publishOn(gate: MemberGate, drafts: Array<Draft<RecordBody>>): void {
    if (drafts.some((draft) => 'overrides' in draft && draft.overrides.length > MAX_OVERRIDES))
      throw new MembersError(
        `this name or machine was removed more than ${MAX_OVERRIDES} times, and cannot return; invite the person under another name`
      )
    const records = drafts.map((draft) => signRecord(draft, this.#options.identity, gate.list.keys))
    gate.add(records)
    if (records.every(({ id }) => gate.list.get(id) !== undefined)) return
    throw new MembersError('this machine has signed as many records as the member list takes; use another admin')
  }

  /** @throws MembersError unless this node is a member */
  issueTicket(terms: Pick<Ticket, 'label' | 'key' | 'role' | 'endsAt'>): Uint8Array {
    const { identity, now } = this.#options
    return signRecord({ kind: 'ticket', madeAt: now(), ...terms }, identity, this.gateOfMember().list.keys).bytes
  }

  /**
   * Ends all of this node's tickets with this label. They may be those of a network that it has left, or that has
   * removed it. It then keeps the record, and passes it on when it returns.
   * @throws MembersError
   */
  revokeTickets(label: string): void {
    const { config, identity, verify, now } = this.#options
    const draft = { kind: 'revoke', madeAt: now(), label } as const
    if (this.#gate !== undefined) this.#publishOn(this.#gate, [draft])
    for (const id of storedNetworkIds(config.dataDir).filter((each) => each !== this.id)) {
      const list = loadMemberList(config.dataDir, networkKeysOf(id, verify))
      if (!list.roll.admits.has(identity.peer)) continue
      list.merge([signRecord(draft, identity, list.keys)])
      saveMemberList(config.dataDir, list)
    }
  }

  /** Shows a ticket for this node's own peer ID in later handshakes, in place of its token's. */
  showTicket(ticket: Uint8Array): void {
    this.#gate?.showCredential({ ticket })
  }

  /** Makes the network managed, or gives a new one its first records. Listed peers stay connected. */
  async manage(list: MemberList): Promise<void> {
    const { dataDir, network } = this.#options.config
    const { records } = list.share(true)
    if (this.#gate !== undefined) return this.#gate.add(records)
    saveMemberList(dataDir, list)
    saveAsMember(dataDir, network, list.keys.id)
    this.#gate = this.#openGate(list)
    await this.#gate.start()
    for (const listener of this.#listeners) listener(records)
  }

  #openGate(list: MemberList): MemberGate {
    const { closedNetwork, identity, now } = this.#options
    return new MemberGate({
      node: this.node,
      list,
      self: identity,
      credential: closedNetwork?.credential,
      hasSecret: closedNetwork?.secret !== undefined,
      mayAdmit: () => this.mayAdmit,
      now,
      onChange: (added) => {
        this.#save(list)
        for (const listener of this.#listeners) listener(added)
      }
    })
  }

  /** A removal takes effect even if it cannot be saved. */
  #save(list: MemberList): void {
    const { config, identity, onUnwritten } = this.#options
    try {
      saveMemberList(config.dataDir, list)
      if (!this.#isJoining || !list.roll.members.has(identity.peer)) return
      saveAsMember(config.dataDir, config.network, list.keys.id)
      this.#isJoining = false
      this.#gate?.showCredential(undefined)
    } catch (error) {
      onUnwritten(`the member list cannot be saved: ${(error as Error).message}`)
    }
  }

  /** A newcomer may have reached another member first. Its admin admits it in their handshake. */
  async #findAdmin(): Promise<void> {
    const { identity, connect } = this.#options
    const { signal } = this.#stopped
    const access = this.accessOf(identity.peer)
    if (access?.role === 'member' && this.#gate !== undefined) this.#save(this.#gate.list)
    if (access?.role === 'newcomer') await connect(access.invite.body.by, signal).catch(() => {})
    if (this.#isJoining && !signal.aborted)
      this.#findAdminTimer = setTimeout(() => void this.#findAdmin(), FIND_ADMIN_EVERY_MS).unref()
  }
}
