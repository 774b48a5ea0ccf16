/**
 * Finds out whether providers lease a unit twice, together with other nodes. After each job this node shows the time that
 * the provider signed to a few connected nodes, the same ones as others do. They see neither the job nor what it cost.
 */
import { createHash, randomInt } from 'node:crypto'
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { endKey } from '../../../protocol/requester/job.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import { askJson, type Dialler } from '../../files/transfer/ask.ts'
import type { DoubleLeaseRequest } from '../../files/transfer/wire.ts'
import type { ReportTo } from '../../network/interpreter/world.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { Proofs } from './proofs.ts'
import type { Found, Witness } from './witness.ts'

/** So many nodes are shown a time because every requester of the provider chooses them, if it is connected to them. */
const COMMON_WITNESSES = 8
/** So many more are drawn at random, since a provider can prepare nodes that everybody chooses. */
const OTHER_WITNESSES = 4
const ASK_MS = 10_000
const CONNECTED_MS = 20_000
const MAX_ANSWER_BYTES = 16 * 1024

export interface DoubleLeasesOptions {
  self: PeerId
  network: string
  verify: Verify
  p2p: Dialler & Pick<P2p, 'peers'>
  events: Pick<EventLog, 'emit' | 'subscribe'>
  stateOf: () => PeerState
  report: ReportTo
  witness: Witness
  proofs: Proofs
  /** How long after the start this node is connected to others. @default 20 s */
  connectedMs?: number
}

/** The answer of a witness. Both parts are base64, and empty if it knows none. */
interface Answer {
  proof: string
  /** If a provider asks about itself: the last time that it has signed, as others say. */
  latest: string
}

export class DoubleLeases {
  readonly #options: DoubleLeasesOptions
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  readonly #soon: NodeJS.Timeout
  #forgottenAt: number | undefined

  constructor(options: DoubleLeasesOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
    this.#soon = setTimeout(() => void this.#askAboutItself(), options.connectedMs ?? CONNECTED_MS).unref()
  }

  /** What others know of this node, and its owner should. */
  get warnings(): string[] {
    const { proofs, self } = this.#options
    const proof = proofs.of(self)
    const warnings: string[] = []
    if (this.#forgottenAt !== undefined)
      warnings.push(
        `this node's data directory is an outdated copy: jobs and receipts up to ${dateText(this.#forgottenAt, 16)} UTC are missing here, which does not affect this node's reputation`
      )
    if (proof !== undefined)
      warnings.push(
        `there is a double-lease proof that this node leased ${proof.unit} to two jobs at the same time, so requesters try it last until ${dateText(proof.untilAt, 10)}: if another machine has the same key, generate a new one there with swarm key new`
      )
    return warnings
  }

  /**
   * Witnesses know what this node last signed. If its journal does not, the data folder is an older copy. They are asked
   * once, soon after the start.
   */
  async #askAboutItself(): Promise<void> {
    const { self, network, verify, stateOf } = this.#options
    const answers = await Promise.all(
      this.#witnesses(self).map(async (peer) => await this.#ask(peer, { provider: self, time: '', proof: '' }))
    )
    const { signedUntil = {} } = stateOf().provider.table
    for (const latest of answers) {
      const opened = openEnvelope(Buffer.from(latest, 'base64'), { network, verify, wallMs: ANY_TIME })
      if (!opened.ok || opened.message.from !== self || opened.message.body.type !== 'unitTime') continue
      const { units, untilAt } = opened.message.body
      if (units.some((unit) => untilAt > (signedUntil[unit] ?? 0)))
        this.#forgottenAt = Math.max(untilAt, this.#forgottenAt ?? 0)
    }
    if (this.#forgottenAt !== undefined)
      this.#options.events.emit({ event: 'journal:older', untilAt: this.#forgottenAt })
  }

  stop(): void {
    clearTimeout(this.#soon)
    this.#unsubscribe()
    this.#stopping.abort()
  }

  /** Tells the protocol whose reputation is lost. */
  reportBroken(): void {
    const broken = Object.fromEntries(this.#options.proofs.all.map(({ peer, untilAt }) => [peer, untilAt]))
    this.#options.report({ type: 'brokenPromises', broken })
  }

  /** Answers another node, which shows a time or brings a proof. */
  answer({ provider, time, proof }: DoubleLeaseRequest, from: PeerId): Answer {
    const { proofs, witness } = this.#options
    if (proof !== '') this.#take(Buffer.from(proof, 'base64'))
    if (time !== '') this.#found(witness.see(new Uint8Array(Buffer.from(time, 'base64')), from))
    return {
      proof: textOf(proofs.of(provider)),
      latest: provider === from ? textOf(witness.latestOf(provider)) : ''
    }
  }

  #onEvent({ event, job = '', attempt = 0, peer }: LogEvent): void {
    if (event !== 'receipt:countersigned' || typeof peer !== 'string') return
    const { stateOf, witness, self } = this.#options
    const time = stateOf().requester.jobs[job]?.ends[endKey(attempt, peer)]?.end.receipt?.body.unitTime
    if (time?.bytes === undefined) return
    this.#found(witness.see(time.bytes, self))
    const request = { provider: peer, time: Buffer.from(time.bytes).toString('base64'), proof: '' }
    for (const each of this.#witnesses(peer)) void this.#ask(each, request)
  }

  #witnesses(provider: PeerId): PeerId[] {
    const connected = this.#options.p2p.peers().filter((view) => view.connected && view.peer !== provider)
    const ranked = connected
      .map(({ peer }) => ({ peer, rank: createHash('sha256').update(`${provider}/${peer}`).digest() }))
      .sort((a, b) => Buffer.compare(a.rank, b.rank))
      .map(({ peer }) => peer)
    const others = ranked.slice(COMMON_WITNESSES)
    while (others.length > OTHER_WITNESSES) others.splice(randomInt(others.length), 1)
    return [...ranked.slice(0, COMMON_WITNESSES), ...others]
  }

  /** Returns the last time that the provider has signed, if it is this node. */
  async #ask(peer: PeerId, request: Omit<DoubleLeaseRequest, 'kind' | 'job' | 'attempt'>): Promise<string> {
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(ASK_MS)])
    const full: DoubleLeaseRequest = { kind: 'promise', job: '', attempt: 0, ...request }
    // Older versions do not know the question, and others may be gone. The next job asks again.
    const answer = await askJson(this.#options.p2p, peer, full, signal, MAX_ANSWER_BYTES).catch(() => undefined)
    const { proof, latest } = (answer ?? {}) as Partial<Answer>
    if (typeof proof === 'string' && proof !== '') this.#take(Buffer.from(proof, 'base64'))
    return typeof latest === 'string' ? latest : ''
  }

  #take(bytes: Uint8Array): void {
    const proof = this.#options.proofs.add(bytes)
    this.#found(proof && { proof, partners: [] })
  }

  /** Tells this node's owner of a new proof, and brings it to those who have used the provider. */
  #found(found: Found | undefined): void {
    if (found === undefined) return
    const { proof, partners } = found
    const { peer, unit, at, forMs, untilAt } = proof
    this.#options.events.emit({ event: 'promise:broken', peer, unit, at, forMs, untilAt })
    this.reportBroken()
    for (const partner of partners)
      if (partner !== this.#options.self) void this.#ask(partner, { provider: peer, time: '', proof: textOf(proof) })
  }
}

function textOf(signed: { bytes: Uint8Array } | undefined): string {
  return signed === undefined ? '' : Buffer.from(signed.bytes).toString('base64')
}

function dateText(at: number, chars: number): string {
  return new Date(at).toISOString().slice(0, chars).replace('T', ' ')
}
