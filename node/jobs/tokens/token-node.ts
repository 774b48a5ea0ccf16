/**
 * The owner's side of join tokens: creates and revokes them, admits machines, and forgets those that are gone. A
 * machine checks in periodically, first with the token's key, and then with a pass: this node's signature over the
 * token ID and the machine's peer ID.
 */
import { hash } from 'node:crypto'
import { multiaddr } from '@multiformats/multiaddr'
import * as z from 'zod'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { END_OF_TIME } from '../../../protocol/network/members/records.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { gangOf, memberOf } from '../../../protocol/requester/job.ts'
import type { Config } from '../../core/config/index.ts'
import type { Roster } from '../../core/config/membership.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import { omitUndefined } from '../../core/given.ts'
import { EVERYBODY, LET_FRIENDS_IN } from '../../core/offering/allowed.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { keyOfSeed } from '../../network/members/keys.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import { addressKind } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { Attestation } from '../attestation/attestation.ts'
import { askPeer } from '../peer-requests/request.ts'
import type { FriendInvitation } from '../people/friend-text.ts'
import type { Machine, People } from '../people/people.ts'
import { type CheckIn, CHECK_IN_PROMPT_KEY, type CheckInResponse, passBytes, rosterDigest } from './check-in.ts'
import type { OwnerLink } from './owner-link.ts'
import type { OwnTokens, TokenView } from './own-tokens.ts'
import { idOf, JoinTokenError, NEW_TOKEN_HINT, newTokenKey, OTHER_IDENTITY_REFUSAL, writeToken } from './token.ts'

/**
 * The number of missed check-ins after which a machine counts as gone. Check-ins are counted rather than timed, so that
 * none is missed while this machine sleeps.
 */
const GONE_AFTER_MISSES = 6
/** The number of missed check-ins after which a machine is forgotten. By then, its last advert has expired. */
const FORGET_AFTER_MISSES = 60
export const MAX_MACHINES = 256
const MAX_ADDRS = 12
const UNRESPONSIVE_POOL_PROBLEM = 'its node does not answer, so its counts may be outdated'
/** The token's encoding has one byte for the length of an address. */
const MAX_ADDR_BYTES = 255

export interface TokenNodeOptions {
  config: Pick<Config, 'dataDir' | 'network' | 'bootstrap' | 'listen' | 'name'>
  /** The private network's secret, if any. */
  secret?: Uint8Array | undefined
  managed: Tickets
  /** The store of this node's tokens. */
  own: OwnTokens
  attestation: Attestation
  ownerLink: Pick<OwnerLink, 'checkMayInvite'>
  people: Pick<People, 'friendly' | 'own' | 'banned'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'joinAddresses' | 'learn' | 'peers'>
  client: Pick<TransferClient, 'service'>
  sign: Sign
  verify: Verify
  /** Wall clock, ms. */
  now: () => number
  stateOf: () => PeerState
  checkInMs: number
}

export class TokenNode {
  readonly #options: TokenNodeOptions
  readonly #missedCheckIns = new Map<PeerId, number>()
  readonly #stopped = new AbortController()
  #timer: NodeJS.Timeout | undefined

  constructor(options: TokenNodeOptions) {
    this.#options = options
  }

  get view(): TokenView[] {
    return this.#options.own.view.map((token) => ({
      ...token,
      machines: token.machines.map((machine) =>
        machine.pool !== undefined && this.#isUnresponsive(machine.peer)
          ? { ...machine, pool: { ...machine.pool, problem: UNRESPONSIVE_POOL_PROBLEM, retryInMs: 0 } }
          : machine
      )
    }))
  }

  #isUnresponsive(peer: PeerId): boolean {
    const isConnected = this.#options.p2p.peers().some((view) => view.peer === peer && view.connected)
    return (this.#missedCheckIns.get(peer) ?? 0) > (isConnected ? 2 : 0)
  }

  start(): void {
    for (const { peer } of this.#options.own.machines) this.#missedCheckIns.set(peer, 0)
    this.#timer = setInterval(() => this.#sweep(), this.#options.checkInMs).unref()
    // This node's address may have changed since it last ran.
    this.promptAll()
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#stopped.abort()
  }

  /** The secret that a new token carries. An upgraded network still has one, which is never handed out again. */
  get #secret(): Uint8Array | undefined {
    const { secret, managed } = this.#options
    return managed.id === undefined ? secret : undefined
  }

  /** @throws JoinTokenError, PeopleError, MembersError */
  create({ mine, expiresAt, attested }: Pick<TokenView, 'mine' | 'expiresAt'> & { attested?: boolean | undefined }): {
    id: string
    token: string
    warnings: string[]
  } {
    const { config, own, ownerLink, p2p, now, stateOf } = this.#options
    const secret = this.#secret
    ownerLink.checkMayInvite()
    if (expiresAt <= now()) throw new JoinTokenError('expiresAt: use a time in the future, in ms since 1970')
    if (secret !== undefined && stateOf().provider.live.settings?.allow.includes(EVERYBODY) === true)
      throw new JoinTokenError(
        `a token lets its holder into the private network ${config.network}, where this machine accepts jobs from everyone; first run: ${LET_FRIENDS_IN}`
      )
    // For a relayed address, use the relay's own address: the relay is reachable where this node is not, and it will
    // know this node's current address.
    const direct = p2p.addrs('invitation').map((address) => address.replace(/\/p2p-circuit.*/, ''))
    const addrs = [...new Set([...direct, ...config.bootstrap, ...p2p.joinAddresses()])]
      .filter((address) => multiaddr(address).bytes.length <= MAX_ADDR_BYTES)
      .slice(0, MAX_ADDRS)
    if (addrs.length === 0)
      throw new JoinTokenError('this node has no address that a machine could join; start it with --announce ADDRESS')
    const key = newTokenKey()
    const managed = this.#ticketForToken(key, expiresAt)
    own.add(key, { mine, ...(attested === true && { attested }), createdAt: now(), expiresAt })
    const token = writeToken({ network: config.network, secret, managed, peer: p2p.self, addrs, key })
    return { id: idOf(key), token, warnings: [...this.#warnings(addrs)] }
  }

  #ticketForToken(key: string, expiresAt: number): FriendInvitation['managed'] {
    const { managed } = this.#options
    if (managed.id === undefined) return undefined
    const { peer } = keyOfSeed(Buffer.from(key, 'base64url'))
    const endsAt = Math.min(expiresAt, END_OF_TIME)
    return { id: managed.id, ticket: managed.issueTicket({ label: idOf(key), key: peer, role: 'provider', endsAt }) }
  }

  /** A machine that has joined stays until its token is revoked. */
  #ticketForMachine(token: string, peer: PeerId): string | undefined {
    const { managed } = this.#options
    if (managed.id === undefined) return undefined
    const ticket = managed.issueTicket({ label: token, key: peer, role: 'provider', endsAt: END_OF_TIME })
    return Buffer.from(ticket).toString('base64url')
  }

  *#warnings(addrs: readonly string[]): Iterable<string> {
    const { config, p2p } = this.#options
    if (this.#secret !== undefined)
      yield `the token lets its holder into the private network ${config.network}, and so to providers there that allow everyone; that part never expires, so if it leaks, also run: swarm network renew`
    if (addrs.every((address) => ['private', 'loopback'].includes(addressKind(multiaddr(address)))))
      yield 'this node has no public address or relay, so only machines in its LAN can join; see `swarm doctor`'
    if (addrs.every((address) => address.endsWith(p2p.self)) && config.listen.every((one) => one.endsWith('/tcp/0')))
      yield 'this node has a random port, so new machines cannot find it after its restart; for a fixed one: swarm stop && swarm start --detach'
  }

  /**
   * @returns the token, and in `untold` its machines that could not be notified
   * @throws PeopleError unknown
   */
  async revoke(id: string): Promise<{ token: TokenView; untold: PeerId[] }> {
    const token = this.#options.own.revoke(id)
    for (const { peer } of token.machines) this.#missedCheckIns.set(peer, GONE_AFTER_MISSES)
    // The machines are told first, because they lose their connections with their tickets.
    const untold = await this.#requestCheckIn(token.machines)
    this.#options.managed.revokeTickets(id)
    return { token, untold }
  }

  /** Asks all machines to check in, which updates their friends and bans. */
  promptAll(): void {
    void this.#requestCheckIn(this.#options.own.machines)
  }

  /** Whether a machine has recently left. If it was killed, its advert may still be visible. */
  isGone(peer: PeerId): boolean {
    if ((this.#missedCheckIns.get(peer) ?? 0) < GONE_AFTER_MISSES) return false
    return !this.#options.p2p.peers().some((view) => view.peer === peer && view.connected)
  }

  handleCheckIn(checkIn: CheckIn, peer: PeerId): CheckInResponse {
    const { own, p2p, sign } = this.#options
    const { token, name, addrs, pool, poolOf, isLeaving = false } = checkIn
    const isAttested = own.find(token)?.attested === true
    const refusal =
      this.#tokenRefusal(checkIn, peer) ?? (isAttested ? this.#attestationRefusal(checkIn, peer) : undefined)
    if (refusal !== undefined) return refusal
    this.#missedCheckIns.set(peer, isLeaving ? GONE_AFTER_MISSES : 0)
    if (isLeaving) this.#dropGone()
    else {
      own.addMachine(token, { peer, name, addrs: addrs.slice(0, MAX_ADDRS), ...omitUndefined({ pool, poolOf }) })
      p2p.learn(peer, addrs.slice(0, MAX_ADDRS))
    }
    // An attested machine serves one requester, so that nobody else can attack it with a job.
    const roster = isAttested ? { ...this.#roster(), own: [], friends: [], banned: [] } : this.#roster()
    const pass = Buffer.from(sign(passBytes(token, peer))).toString('base64url')
    // Why the token admits no new machine, if it does not.
    const closed = this.#newcomerRefusal(token, false)?.refusal
    const challenge = isAttested && !isLeaving ? this.#options.attestation.challenge(peer) : undefined
    const ticket = checkIn.key === undefined ? undefined : this.#ticketForMachine(token, peer)
    return { pass, ticket, closed, challenge, ...(rosterDigest(roster) !== checkIn.roster && { roster }) }
  }

  /**
   * Returns a refusal unless the machine is attested. A pass does not replace a TPM quote. A failed attestation is
   * never final, since the owner may still allowlist the image or the machine.
   */
  #attestationRefusal({ evidence, pool, poolOf }: CheckIn, peer: PeerId): CheckInResponse | undefined {
    const { attestation } = this.#options
    if (pool !== undefined || poolOf !== undefined)
      return { refusal: 'a pool cannot use a join token for attested machines', isFinal: true }
    if (evidence !== undefined && 'problem' in evidence)
      attestation.noteRefusal(peer, `it reports: ${evidence.problem}`)
    const reason = evidence && ('problem' in evidence ? evidence.problem : attestation.verifyEvidence(peer, evidence))
    if (attestation.verdictOf(peer) !== undefined) return undefined
    if (reason !== undefined) return { refusal: `this machine is not attested: ${reason}`, isFinal: false }
    const challenge = attestation.challenge(peer)
    return { refusal: 'the join token admits only attested machines', isFinal: false, challenge }
  }

  #tokenRefusal({ token: id, key = '', pass = '' }: CheckIn, peer: PeerId): CheckInResponse | undefined {
    const { config, own, people, p2p, verify } = this.#options
    const finalRefusal = (refusal: string): CheckInResponse => ({ refusal, isFinal: true })
    // After a restore from a backup, tokens may be missing, and revoked ones may be back.
    if (isOwnerOnly(config.dataDir))
      return { refusal: "the join token's owner has to run `swarm friend confirm` first", isFinal: false }
    const token = own.find(id)
    if (token === undefined) return finalRefusal(`the join token was revoked; ${NEW_TOKEN_HINT}`)
    const hasPass = pass !== '' && verify(p2p.self, passBytes(id, peer), Buffer.from(pass, 'base64url'))
    if (!hasPass && hash('sha256', key) !== token.digest) return finalRefusal(OTHER_IDENTITY_REFUSAL)
    if (people.banned.includes(peer)) {
      own.drop([peer])
      return finalRefusal("the join token's owner has banned this machine")
    }
    return token.machines.some((machine) => machine.peer === peer) ? undefined : this.#newcomerRefusal(id, hasPass)
  }

  #newcomerRefusal(id: string, hasPass: boolean): Extract<CheckInResponse, { refusal: string }> | undefined {
    const { own, now } = this.#options
    const { expiresAt = 0, machines = [] } = own.find(id) ?? {}
    if (!hasPass && expiresAt <= now())
      return { refusal: `the join token has expired; ${NEW_TOKEN_HINT}`, isFinal: true }
    if (machines.length < MAX_MACHINES) return undefined
    return { refusal: `the join token has reached its limit of ${MAX_MACHINES} machines`, isFinal: false }
  }

  #roster(): Roster {
    const { friendly, own, banned } = this.#options.people
    // Marking a machine as one's own gives it no right to submit jobs: only an invitation does.
    const invited = own.filter((peer) => friendly.includes(peer))
    return { name: this.#options.config.name, own: invited, friends: friendly, banned }
  }

  #sweep(): void {
    this.#options.attestation.sweep()
    for (const [peer, missed] of this.#missedCheckIns) this.#missedCheckIns.set(peer, missed + 1)
    try {
      this.#dropGone()
    } catch {
      // The disk is full, which the node reports. The next sweep tries again.
    }
    const { machines } = this.#options.own
    for (const [peer, missed] of this.#missedCheckIns)
      if (missed > FORGET_AFTER_MISSES && !machines.some((machine) => machine.peer === peer))
        this.#missedCheckIns.delete(peer)
    void this.#requestCheckIn(machines.filter(({ peer }) => (this.#missedCheckIns.get(peer) ?? 0) > 2))
  }

  /**
   * Removes the machines that are gone. A job's members are kept until it ends, or the job would treat them as
   * strangers.
   */
  #dropGone(): void {
    const gone = [...this.#missedCheckIns].flatMap(([peer, missed]) => (missed >= GONE_AFTER_MISSES ? peer : []))
    if (gone.length === 0) return
    const jobs = Object.values(this.#options.stateOf().requester.jobs).filter(({ state }) => state !== 'ended')
    this.#options.own.drop(gone.filter((peer) => jobs.every((job) => memberOf(gangOf(job), peer) === undefined)))
  }

  /**
   * Asks machines to check in, and waits until they have.
   * @returns the machines that did not respond
   */
  async #requestCheckIn(machines: readonly Machine[]): Promise<PeerId[]> {
    const { p2p, client } = this.#options
    const responses = await Promise.allSettled(
      machines.map(async ({ peer, addrs }) => {
        p2p.learn(peer, addrs)
        await askPeer(client, {
          peer,
          key: CHECK_IN_PROMPT_KEY,
          body: {},
          schema: z.unknown(),
          signal: this.#stopped.signal
        })
      })
    )
    return machines.filter((_, at) => responses[at]?.status === 'rejected').map(({ peer }) => peer)
  }
}
