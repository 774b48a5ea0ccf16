/** Admits to a libp2p node only the peers that a managed network's member list allows, and disconnects those it drops. */
import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import {
  type Access,
  accessOf,
  authorityFor,
  type Credential,
  evidenceFor,
  type Proof,
  type Refusal,
  verifyProof
} from '../../../protocol/network/members/access.ts'
import { draftAdmit, mergeAndRenew } from '../../../protocol/network/members/drafts.ts'
import type { MemberList } from '../../../protocol/network/members/list.ts'
import { type Signer, type SignedRecord, signRecord } from '../../../protocol/network/members/records.ts'
import type { OwnCredential } from '../../core/networks/networks.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import { ListExchange, type SyncResult } from './exchange.ts'
import { fitInHello, type Hello, type Judge, MEMBER_NOISE, memberEncrypter, onlyListed } from './handshake.ts'
import { proofOf } from './keys.ts'

/** Pool providers and CI runners get a new peer ID at each start. */
const MAX_CREDENTIALS = 16_384
/** A removal is passed on first, because the removed node may be the relay through which members are connected. */
const PASS_ON_MS = 1500
const PLAIN_NOISE = '/noise'

export interface MemberGateOptions {
  node: SwarmLibp2p
  list: MemberList
  self: Signer
  credential?: OwnCredential | undefined
  /** Whether the network has a secret from before its upgrade. */
  hasSecret: boolean
  /** False while the list may be outdated, since an invitation could then be used twice. */
  mayAdmit: () => boolean
  now: () => number
  /** Called with the new records after each change, before any peer gets them. */
  onChange: (added: SignedRecord[]) => void
}

export class MemberGate implements Judge {
  readonly list: MemberList
  /** Why a node last refused this one. Undefined once a handshake has succeeded. */
  lastRefusal: Refusal | undefined
  readonly #options: MemberGateOptions
  readonly #exchange: ListExchange
  readonly #credentials = new RecentMap<PeerId, Credential>(MAX_CREDENTIALS)
  /** Peers that had access since this node started, and lost it. No record may be left that names them. */
  readonly #shutOut = new Set<PeerId>()
  #ownProof: Proof
  #ownCredential: Credential | undefined

  /** Replaces the node's handshake at once. Open connections stay until `start`. */
  constructor(options: MemberGateOptions) {
    const { node, list, self, hasSecret } = options
    this.#options = options
    this.list = list
    this.#exchange = new ListExchange({ node, list, merge: (records) => this.add(records) })
    this.#ownProof = proofOf(list.keys.id, self.peer)
    this.showCredential(options.credential)
    const encrypters = node.services.upgrader.getConnectionEncrypters()
    const withSecret = encrypters.get(PLAIN_NOISE)
    const noise = node.services.noise.withPrologue(Buffer.from(`swarm/2/${list.keys.id}`))
    encrypters.clear()
    encrypters.set(MEMBER_NOISE, memberEncrypter(noise, this))
    const isListed = (peer: PeerId): boolean => list.roll.members.has(peer) && list.roll.members.has(self.peer)
    if (hasSecret && withSecret !== undefined) encrypters.set(PLAIN_NOISE, onlyListed(withSecret, isListed))
  }

  async start(): Promise<void> {
    // A removal can arrive between a handshake and the opening of its connection.
    this.#options.node.addEventListener('connection:open', ({ detail }) => this.#closeUnlessAllowed(detail))
    this.#noteShutOut([])
    await this.#exchange.start()
    void this.#passOnAndDisconnect([])
  }

  stop(): void {
    this.#exchange.stop()
  }

  /** Sets what this node shows in later handshakes. */
  showCredential(credential: OwnCredential | undefined): void {
    const { self, now } = this.#options
    this.#ownProof = proofOf(this.list.keys.id, self.peer, credential)
    this.#ownCredential = verifyProof(this.list, self.peer, this.#ownProof, now())
  }

  /** For a peer that is no member, this is known only after a handshake with it. */
  accessOf(peer: PeerId): Access | Refusal {
    return accessOf(this.list.roll, peer, this.#credentialOf(peer))
  }

  /** Whether this peer has lost its access. That is more certain than an `unknown` refusal. */
  isRemoved(peer: PeerId): boolean {
    const access = this.accessOf(peer)
    if (typeof access !== 'string') return false
    if (['removed', 'issuer-removed', 'revoked'].includes(access)) return true
    // This node may have a new invitation that it cannot check yet. Another's useless one changes nothing.
    if (peer === this.#options.self.peer) return this.#ownCredential === undefined && this.#shutOut.has(peer)
    return this.list.roll.removalsAgainst(peer).length > 0 || this.#shutOut.has(peer)
  }

  /** Merges records, passes the new ones on, and then disconnects the peers that lost their access. */
  add(records: readonly SignedRecord[]): void {
    const { list, self, now } = this.#options
    const before = list.roll
    const added = mergeAndRenew(list, records, self, now())
    if (added.length === 0) return
    this.#noteShutOut(before.members.keys())
    this.#options.onChange(added)
    void this.#passOnAndDisconnect(added)
  }

  /** Makes sure that a connected peer has this node's records. */
  async sync(peer: PeerId): Promise<SyncResult> {
    return await this.#exchange.sync(peer)
  }

  helloFor(peer: PeerId, theirs?: Hello): Hello {
    const { list } = this
    const { peer: self } = this.#options.self
    // A listener tells an outsider nothing.
    if (theirs !== undefined && this.accessOf(peer) === 'unknown') return { ...this.#ownProof, records: [] }
    const evidence = [self, peer].flatMap((each) => evidenceFor(list.roll, each, this.#credentialOf(each)))
    const known = new Set(list.decode(theirs?.records ?? []).map(({ id }) => id))
    const authority = authorityFor(list.roll, [self, peer, ...evidence.map(({ body }) => body.by)])
    return { ...this.#ownProof, records: fitInHello([...evidence, ...authority.filter(({ id }) => !known.has(id))]) }
  }

  judge(peer: PeerId, hello: Hello): Refusal | undefined {
    const { self, now } = this.#options
    this.add(this.list.decode(hello.records).filter(({ body }) => body.kind !== 'revoke'))
    const credential = verifyProof(this.list, peer, hello, now())
    const access = accessOf(this.list.roll, peer, credential)
    // Anybody can make up a credential, so unknown ones must not push others out of the map.
    if (credential !== undefined && access !== 'unknown') this.#credentials.set(peer, credential)
    if (typeof access === 'string') return access
    if (this.isRemoved(self.peer)) return 'unknown'
    if (access.role === 'newcomer') this.#redeem(peer, access)
    this.lastRefusal = undefined
    return undefined
  }

  /** Only a member is believed, because a token's machine stops when it is told that its token has ended. */
  onRefused(peer: PeerId, refusal: Refusal): void {
    if (refusal === 'unknown' || this.list.roll.members.has(peer)) this.lastRefusal = refusal
  }

  /** Only the inviting admin redeems an invitation, so that it works once even if the network is partitioned. */
  #redeem(peer: PeerId, { invite: { body } }: Extract<Access, { role: 'newcomer' }>): void {
    const { self, now, mayAdmit } = this.#options
    if (body.by !== self.peer || !mayAdmit()) return
    const admit = draftAdmit(this.list, self.peer, { key: peer, name: body.name, invitation: body.key, madeAt: now() })
    this.add([signRecord(admit, self, this.list.keys)])
  }

  #credentialOf(peer: PeerId): Credential | undefined {
    return peer === this.#options.self.peer ? this.#ownCredential : this.#credentials.get(peer)
  }

  #noteShutOut(previousMembers: Iterable<PeerId>): void {
    const connected = this.#options.node.getPeers().map(String)
    for (const peer of [...previousMembers, ...connected, ...this.#credentials.keys()])
      if (this.accessOf(peer) === 'unknown') this.#shutOut.add(peer)
  }

  async #passOnAndDisconnect(added: readonly SignedRecord[]): Promise<void> {
    await settleWithin(PASS_ON_MS, this.#exchange.syncAll(added))
    for (const connection of this.#options.node.getConnections()) this.#closeUnlessAllowed(connection)
  }

  #closeUnlessAllowed(connection: Connection): void {
    if (this.isRemoved(this.#options.self.peer) || typeof this.accessOf(connection.remotePeer.toString()) === 'string')
      connection.abort(new Error('it is no longer in the network'))
  }
}
