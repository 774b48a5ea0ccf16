/**
 * The provider's side of join tokens: checks in with the owner's node, and caches the owner's roster of friends and
 * bans for when that node is offline. After the first check-in, a pass signed by the owner replaces the token's key.
 */
import type * as z from 'zod'
import { setTimeout as delay } from 'node:timers/promises'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Config } from '../../core/config/index.ts'
import { type Membership, membershipFile, type Roster, saveMembership } from '../../core/config/membership.ts'
import { knownNetwork } from '../../core/networks/networks.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { qualifyingData } from '../attestation/evidence/quote.ts'
import { takeQuote } from '../attestation/evidence/tpm.ts'
import { askPeer } from '../peer-requests/request.ts'
import {
  type CheckInResponse,
  CheckInResponseSchema,
  CHECK_IN_KEY,
  type CheckIn,
  MAX_PROBLEM_CHARS,
  MAX_RESPONSE_CHARS,
  passBytes,
  rosterDigest
} from './check-in.ts'
import { JoinTokenError, NEW_TOKEN_HINT, OTHER_IDENTITY_REFUSAL } from './token.ts'
import type { OwnerSchema } from './schema.ts'

/** How long shutdown waits for the owner to acknowledge that this machine is leaving. */
const LEAVE_TIMEOUT_MS = 2000
const FIRST_RETRY_MS = 250
const EMPTY_ROSTER: Roster = { name: '', own: [], friends: [], banned: [] }
const UNREACHABLE: CheckInResponse = {
  refusal: "the node of the join token's owner is offline or unreachable",
  isFinal: false
}

export type OwnerView = z.infer<typeof OwnerSchema>

export interface OwnerLinkOptions {
  config: Pick<Config, 'dataDir' | 'name' | 'pool'>
  /** Undefined on a node without a token. */
  membership: Membership | undefined
  managed: Pick<Tickets, 'refusal' | 'showTicket'>
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn'>
  client: Pick<TransferClient, 'service'>
  checkInMs: number
  verify: Verify
  /** Produces the TPM quote for attestation. Default: this machine's TPM. */
  quote?: typeof takeQuote | undefined
  /** Returns the pool details to include in a check-in. */
  about: () => Pick<CheckIn, 'pool' | 'poolOf'> | undefined
  /** Called when the set of nodes that may run jobs here changes, or when a pool's `whyNoAdmission` changes. */
  onChange: () => void
  onJoined: (owner: OwnerView) => void
  /** Called when the membership cannot be saved. */
  onUnwritten: (reason: string) => void
}

export class OwnerLink {
  readonly #options: OwnerLinkOptions
  readonly #stopped = new AbortController()
  readonly #refused = Promise.withResolvers<JoinTokenError>()
  readonly #firstResponse = Promise.withResolvers<void>()
  #wakeUp = new AbortController()
  /** Resolves when the check-in that has yet to begin has ended, or when there will be none. */
  #nextCheckIn = Promise.withResolvers<void>()
  #membership: Membership | undefined
  #lastResponse = UNREACHABLE
  #whyNoAdmission: string | undefined

  constructor(options: OwnerLinkOptions) {
    this.#options = options
    this.#membership = options.membership
  }

  /**
   * Resolves if the owner permanently rejects this machine. Never resolves on a pool, which keeps running to release
   * its providers and report the reason.
   */
  get refused(): Promise<JoinTokenError> {
    return this.#refused.promise
  }

  get view(): OwnerView | undefined {
    if (this.#membership === undefined) return undefined
    const { owner, token, pass } = this.#membership
    return { peer: owner, name: this.roster.name, token, hasJoined: pass !== undefined }
  }

  /** The owner's machines (`own`), friends and bans. `own` includes the node that created the token. */
  get roster(): Roster {
    const { config, membership } = this.#options
    // A pool that the owner has not admitted still recognizes its owner, so that it can report this problem to the
    // owner's jobs.
    const roster = this.#membership?.roster ?? (config.pool === undefined ? undefined : EMPTY_ROSTER)
    return roster === undefined ? EMPTY_ROSTER : { ...roster, own: [membership?.owner ?? '', ...roster.own] }
  }

  /** The owner's signed proof that this machine has joined. Empty until then. */
  get pass(): string {
    return this.#membership?.pass ?? ''
  }

  /** On a pool: why another machine with the same token could not join now. */
  get whyNoAdmission(): string | undefined {
    return this.#whyNoAdmission
  }

  /** Whether a peer's pass proves that it joined with the same token as this machine. */
  hasSameToken(peer: PeerId, pass: string): boolean {
    const { membership, verify } = this.#options
    if (membership === undefined || pass === '' || this.roster.banned.includes(peer)) return false
    return verify(membership.owner, passBytes(membership.token, peer), Buffer.from(pass, 'base64url'))
  }

  checkInSoon(): void {
    this.#wakeUp.abort()
  }

  /** Resolves once this machine has acted on its owner's response, or has failed to get one. */
  async checkInNow(): Promise<void> {
    this.checkInSoon()
    await this.#nextCheckIn.promise
  }

  get warnings(): string[] {
    if (this.#membership === undefined || !('refusal' in this.#lastResponse)) return []
    // The managed network reports why it refuses this machine, which then serves nobody.
    if (this.#options.managed.refusal === 'issuer-removed' || this.#options.managed.refusal === 'removed') return []
    const state = this.#membership.pass === undefined ? 'has not joined yet' : "still serves the owner's friends"
    return [`${this.#lastResponse.refusal}; this machine ${state}, and keeps trying`]
  }

  /** @throws JoinTokenError */
  checkMayInvite(): void {
    if (this.#options.membership === undefined) return
    throw new JoinTokenError(
      "a machine that joined with a token cannot add friends or create tokens; do that on its owner's node"
    )
  }

  /**
   * A token holder may not submit jobs in a private network, because providers there may trust every peer as a member.
   * @throws JoinTokenError
   */
  checkMaySubmit(): void {
    const { membership, config } = this.#options
    if (membership?.secret === undefined || knownNetwork(config.dataDir, membership.network) !== undefined) return
    throw new JoinTokenError(
      `a join token gives no right to submit jobs in the private network ${membership.network}; submit them on its owner's node`
    )
  }

  /**
   * Starts the check-in loop, and waits briefly for the first response.
   * @throws JoinTokenError if that response is a permanent refusal
   */
  async start(): Promise<void> {
    if (this.#membership === undefined) return
    void this.#run().finally(() => this.#nextCheckIn.resolve())
    const timer = setTimeout(this.#firstResponse.resolve, this.#options.checkInMs / 2)
    const refusal = await Promise.race([this.refused, this.#firstResponse.promise])
    clearTimeout(timer)
    if (refusal !== undefined) throw refusal
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    if (this.#membership !== undefined && 'pass' in this.#lastResponse)
      await this.#checkIn(this.#membership, AbortSignal.timeout(LEAVE_TIMEOUT_MS), { isLeaving: true })
  }

  async #run(): Promise<void> {
    const { checkInMs } = this.#options
    const { signal } = this.#stopped
    for (let failures = 0; this.#membership !== undefined && !signal.aborted; ) {
      this.#wakeUp = new AbortController()
      const checkIn = this.#nextCheckIn
      this.#nextCheckIn = Promise.withResolvers()
      const response = await this.#checkInWithAttestation(this.#membership, signal)
      if (signal.aborted) return checkIn.resolve()
      this.#handleResponse(this.#membership, response)
      checkIn.resolve()
      failures = response === UNREACHABLE ? failures + 1 : 0
      // Ignore a single failure, which may be just a dropped connection.
      if (failures !== 1) this.#setAdmissionProblem('refusal' in response ? response.refusal : response.closed)
      if (failures === 0) this.#firstResponse.resolve()
      const waitMs = failures === 0 ? checkInMs : Math.min(checkInMs, FIRST_RETRY_MS * 2 ** (failures - 1))
      await delay(waitMs, undefined, { signal: AbortSignal.any([signal, this.#wakeUp.signal]) }).catch(() => {})
    }
  }

  async #checkInWithAttestation(membership: Membership, signal: AbortSignal): Promise<CheckInResponse> {
    const response = await this.#checkIn(membership, signal)
    if (response.challenge === undefined) return response
    const { p2p, quote = takeQuote } = this.#options
    // This machine inserts both peer IDs itself. Otherwise another machine could forward its own challenge here and
    // reuse the quote.
    const { network, owner } = membership
    const quoteData = qualifyingData({ network, owner, peer: p2p.self, nonce: response.challenge })
    const evidence = await quote(quoteData, signal).catch((error: Error) => ({
      problem: error.message.slice(0, MAX_PROBLEM_CHARS)
    }))
    return await this.#checkIn(membership, signal, { evidence })
  }

  async #checkIn(
    membership: Membership,
    signal: AbortSignal,
    extraFields: Pick<CheckIn, 'isLeaving' | 'evidence'> = {}
  ): Promise<CheckInResponse> {
    const { config, p2p, client } = this.#options
    const { owner, token, key, pass, roster, bootstrap } = membership
    try {
      if (this.#lastResponse === UNREACHABLE)
        p2p.learn(owner, bootstrap.filter((address) => address.endsWith(owner)).map(withoutPeer))
      const about = { name: config.name, addrs: p2p.addrs().map(withoutPeer), ...extraFields, ...this.#options.about() }
      const body: CheckIn = { token, key, pass, roster: roster && rosterDigest(roster), ...about }
      return await askPeer(client, {
        peer: owner,
        key: CHECK_IN_KEY,
        body,
        schema: CheckInResponseSchema,
        maxChars: MAX_RESPONSE_CHARS,
        signal
      })
    } catch {
      return this.#endOfTicket(membership) ?? UNREACHABLE
    }
  }

  /**
   * In a managed network, a machine whose ticket has ended, or names its former identity key, no longer even connects
   * to its owner. The owner's removal is not final, because it can be undone.
   */
  #endOfTicket({ owner, token, secret, pass }: Membership): CheckInResponse | undefined {
    const { managed, p2p, verify } = this.#options
    const hasOwnTicket = typeof secret === 'object' && pass !== undefined
    if (hasOwnTicket && !verify(owner, passBytes(token, p2p.self), Buffer.from(pass, 'base64url')))
      return { refusal: OTHER_IDENTITY_REFUSAL, isFinal: true }
    const { refusal } = managed
    if (refusal !== 'revoked' && refusal !== 'expired') return undefined
    const what = refusal === 'revoked' ? 'was revoked' : 'has expired'
    return { refusal: `the join token ${what}; ${NEW_TOKEN_HINT}`, isFinal: true }
  }

  #setAdmissionProblem(problem: string | undefined): void {
    if (this.#options.config.pool === undefined || problem === this.#whyNoAdmission) return
    this.#whyNoAdmission = problem
    this.#options.onChange()
  }

  #handleResponse(previous: Membership, response: CheckInResponse): void {
    const { config } = this.#options
    this.#lastResponse = response
    if ('refusal' in response) {
      if (!response.isFinal) return
      // Keep the membership file. Without it, a restart by a service manager would offer this machine in the open
      // network.
      this.#updateMembership({ ...previous, roster: undefined })
      this.#membership = undefined
      if (config.pool !== undefined) return
      const hint = `to run this node without a token, delete ${membershipFile(config.dataDir)}`
      this.#refused.resolve(new JoinTokenError(`${response.refusal.replaceAll(/\p{C}/gu, ' ')}; ${hint}`))
    } else if (response.roster !== undefined) {
      const secret = this.#takeTicket(previous, response.ticket)
      this.#updateMembership({ ...previous, secret, pass: response.pass, roster: response.roster, key: undefined })
      const { view } = this
      if (previous.pass === undefined && view !== undefined) this.#options.onJoined(view)
    }
  }

  /** Replaces the token's ticket with this machine's own. Returns what to save as the network's secret. */
  #takeTicket({ secret }: Membership, ticket: string | undefined): Membership['secret'] {
    if (ticket === undefined || typeof secret !== 'object') return secret
    this.#options.managed.showTicket(Buffer.from(ticket, 'base64url'))
    return { ...secret, ticket }
  }

  /** Applies and saves a membership. Bans take effect even if saving fails. */
  #updateMembership(membership: Membership): void {
    const { config, onChange, onUnwritten } = this.#options
    this.#membership = membership
    try {
      saveMembership(config.dataDir, membership)
    } catch (error) {
      onUnwritten(`the owner's friends and bans cannot be saved: ${(error as Error).message}`)
    }
    onChange()
  }
}
