/** A provider's side of join tokens: checks in with its owner, and keeps her friends and bans for when she is offline. */
import type * as z from 'zod'
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Config } from '../../core/config/index.ts'
import { type Membership, membershipFile, type Roster, saveMembership } from '../../core/config/membership.ts'
import { knownNetwork } from '../../core/networks/networks.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import { qualifyingData } from '../attestation/evidence/quote.ts'
import { takeQuote } from '../attestation/evidence/tpm.ts'
import {
  type Answer,
  answering,
  AnswerSchema,
  ask,
  CHECK_IN,
  type CheckIn,
  MAX_PROBLEM_CHARS,
  passBytes,
  PROMPT,
  rosterDigest
} from './check-in.ts'
import { JoinTokenError } from './token.ts'
import type { OwnerSchema } from './schema.ts'

/** How long a stop waits for the owner to take note. */
const LEAVE_MS = 2000
const FIRST_RETRY_MS = 250
const NOBODY: Roster = { name: '', own: [], friends: [], banned: [] }
const UNREACHABLE: Answer = { refusal: "the node of the join token's owner is offline or unreachable", isFinal: false }

export type OwnerView = z.infer<typeof OwnerSchema>

export interface OwnerLinkOptions {
  config: Pick<Config, 'dataDir' | 'name' | 'pool'>
  /** Undefined on a node without a token. */
  membership: Membership | undefined
  p2p: Pick<P2p, 'self' | 'addrs' | 'learn'>
  client: Pick<TransferClient, 'service'>
  checkInMs: number
  verify: Verify
  /** Default: this machine's TPM. */
  quote?: typeof takeQuote | undefined
  about: () => Pick<CheckIn, 'pool' | 'poolOf'> | undefined
  /** Called when other nodes may run jobs here than before, or a pool's `whyNoAdmission` has changed. */
  onChange: () => void
  onJoined: (owner: OwnerView) => void
  onUnwritten: (reason: string) => void
}

export class OwnerLink {
  readonly #options: OwnerLinkOptions
  readonly #stopped = new AbortController()
  readonly #refused = Promise.withResolvers<JoinTokenError>()
  readonly #answered = Promise.withResolvers<void>()
  #prompted = new AbortController()
  #membership: Membership | undefined
  #last = UNREACHABLE
  #whyNoAdmission: string | undefined

  constructor(options: OwnerLinkOptions) {
    this.#options = options
    this.#membership = options.membership
  }

  /** Resolves if the owner turns this machine away for good. A pool stays, to release its providers and to say why. */
  get refused(): Promise<JoinTokenError> {
    return this.#refused.promise
  }

  get view(): OwnerView | undefined {
    if (this.#membership === undefined) return undefined
    const { owner, token, pass } = this.#membership
    return { peer: owner, name: this.roster.name, token, hasJoined: pass !== undefined }
  }

  /** `own` includes the node that created the token. */
  get roster(): Roster {
    const { config, membership } = this.#options
    // A pool that is not admitted still tells its owner's jobs so.
    const roster = this.#membership?.roster ?? (config.pool === undefined ? undefined : NOBODY)
    return roster === undefined ? NOBODY : { ...roster, own: [membership?.owner ?? '', ...roster.own] }
  }

  /** Empty unless this machine has joined. */
  get pass(): string {
    return this.#membership?.pass ?? ''
  }

  /** On a pool: why another machine with the same token could not join now. */
  get whyNoAdmission(): string | undefined {
    return this.#whyNoAdmission
  }

  hasSameToken(peer: PeerId, pass: string): boolean {
    const { membership, verify } = this.#options
    if (membership === undefined || pass === '' || this.roster.banned.includes(peer)) return false
    return verify(membership.owner, passBytes(membership.token, peer), Buffer.from(pass, 'base64url'))
  }

  checkInSoon(): void {
    this.#prompted.abort()
  }

  get warnings(): string[] {
    if (this.#membership === undefined || !('refusal' in this.#last)) return []
    const state = this.#membership.pass === undefined ? 'has not joined yet' : "still serves the owner's friends"
    return [`${this.#last.refusal}; this machine ${state}, and keeps trying`]
  }

  /** @throws JoinTokenError */
  checkMayInvite(): void {
    if (this.#options.membership === undefined) return
    throw new JoinTokenError(
      "a machine that joined with a token cannot add friends or create tokens; do that on its owner's node"
    )
  }

  /** Providers in a private network may take everyone in it for a member. @throws JoinTokenError */
  checkMaySubmit(): void {
    const { membership, config } = this.#options
    if (membership?.secret === undefined || knownNetwork(config.dataDir, membership.network) !== undefined) return
    throw new JoinTokenError(
      `a join token gives no right to submit jobs in the private network ${membership.network}; submit them on its owner's node`
    )
  }

  /** Waits a while for the first answer, and goes on in the background. @throws JoinTokenError if that is a final refusal */
  async start(): Promise<void> {
    if (this.#membership === undefined) return
    void this.#run()
    const timer = setTimeout(this.#answered.resolve, this.#options.checkInMs / 2)
    const refusal = await Promise.race([this.refused, this.#answered.promise])
    clearTimeout(timer)
    if (refusal !== undefined) throw refusal
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    if (this.#membership !== undefined && 'pass' in this.#last)
      await this.#checkIn(this.#membership, AbortSignal.timeout(LEAVE_MS), { isLeaving: true })
  }

  /** Takes the connection of the owner, who asks for a check-in. Undefined for all others. */
  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    if (key !== PROMPT || from !== this.#options.membership?.owner) return undefined
    this.#prompted.abort()
    return answering(() => ({}))
  }

  async #run(): Promise<void> {
    const { checkInMs } = this.#options
    const { signal } = this.#stopped
    for (let failures = 0; this.#membership !== undefined && !signal.aborted; ) {
      this.#prompted = new AbortController()
      const answer = await this.#checkInWithProof(this.#membership, signal)
      if (signal.aborted) return
      this.#take(this.#membership, answer)
      failures = answer === UNREACHABLE ? failures + 1 : 0
      // A single failure may be a connection that has just broken.
      if (failures !== 1) this.#noteAdmission('refusal' in answer ? answer.refusal : answer.closed)
      if (failures === 0) this.#answered.resolve()
      const waitMs = failures === 0 ? checkInMs : Math.min(checkInMs, FIRST_RETRY_MS * 2 ** (failures - 1))
      await delay(waitMs, undefined, { signal: AbortSignal.any([signal, this.#prompted.signal]) }).catch(() => {})
    }
  }

  async #checkInWithProof(membership: Membership, signal: AbortSignal): Promise<Answer> {
    const answer = await this.#checkIn(membership, signal)
    if (answer.challenge === undefined) return answer
    const { p2p, quote = takeQuote } = this.#options
    // This machine inserts both peer IDs itself. Otherwise another could pass its challenge on, and use the quote.
    const { network, owner } = membership
    const qualifying = qualifyingData({ network, owner, peer: p2p.self, nonce: answer.challenge })
    const evidence = await quote(qualifying, signal).catch((error: Error) => ({
      problem: error.message.slice(0, MAX_PROBLEM_CHARS)
    }))
    return await this.#checkIn(membership, signal, { evidence })
  }

  async #checkIn(
    membership: Membership,
    signal: AbortSignal,
    more: Pick<CheckIn, 'isLeaving' | 'evidence'> = {}
  ): Promise<Answer> {
    const { config, p2p, client } = this.#options
    const { owner, token, key, pass, roster, bootstrap } = membership
    try {
      if (this.#last === UNREACHABLE)
        p2p.learn(owner, bootstrap.filter((address) => address.endsWith(owner)).map(withoutPeer))
      const about = { name: config.name, addrs: p2p.addrs().map(withoutPeer), ...more, ...this.#options.about() }
      const body: CheckIn = { token, key, pass, roster: roster && rosterDigest(roster), ...about }
      return AnswerSchema.parse(await ask(client, { peer: owner, key: CHECK_IN, body }, signal))
    } catch {
      return UNREACHABLE
    }
  }

  #noteAdmission(problem: string | undefined): void {
    if (this.#options.config.pool === undefined || problem === this.#whyNoAdmission) return
    this.#whyNoAdmission = problem
    this.#options.onChange()
  }

  #take(before: Membership, answer: Answer): void {
    const { config } = this.#options
    this.#last = answer
    if ('refusal' in answer) {
      if (!answer.isFinal) return
      // Without the file, a service manager's restart would offer this machine in the open network.
      this.#change({ ...before, roster: undefined })
      this.#membership = undefined
      if (config.pool !== undefined) return
      const way = `to run this node without a token, delete ${membershipFile(config.dataDir)}`
      this.#refused.resolve(new JoinTokenError(`${answer.refusal.replaceAll(/\p{C}/gu, ' ')}; ${way}`))
    } else if (answer.roster !== undefined) {
      this.#change({ ...before, pass: answer.pass, roster: answer.roster, key: undefined })
      const { view } = this
      if (before.pass === undefined && view !== undefined) this.#options.onJoined(view)
    }
  }

  /** A ban holds even if it cannot be saved. */
  #change(membership: Membership): void {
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
