/**
 * Detects, together with other nodes, providers that lease a unit twice. After each job, this node sends the lease
 * interval that the provider signed (a UnitTime) to a few connected nodes, called witnesses. Other requesters choose
 * the same witnesses. Witnesses see neither the job nor its cost. Message and event names call a double lease a broken
 * `promise`.
 */
import { createHash, randomInt } from 'node:crypto'
import { ANY_TIME, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { endKey } from '../../../protocol/requester/job.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import { requestTransferJson, type Dialler } from '../../files/transfer/ask.ts'
import type { DoubleLeaseRequest } from '../../files/transfer/wire.ts'
import type { ReportTo } from '../../network/interpreter/world.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { Proofs } from './proofs.ts'
import type { NewProof, Witness } from './witness.ts'

/**
 * The number of witnesses chosen deterministically. Every requester of the provider picks the same ones, if it is
 * connected to them.
 */
const COMMON_WITNESSES = 8
/** The number of additional random witnesses, since a provider could plant nodes that everybody would choose. */
const RANDOM_WITNESSES = 4
const REQUEST_TIMEOUT_MS = 10_000
const STARTUP_DELAY_MS = 20_000
const MAX_RESPONSE_BYTES = 16 * 1024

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
  /** How long after startup this node can be assumed to have peers. @default 20 s */
  connectedMs?: number
}

/** A witness's response. Both fields are base64, and empty if it has none. */
interface WitnessResponse {
  proof: string
  /** Set only if the caller is the provider in question: the latest interval that it signed, as reported by others. */
  latest: string
}

export class DoubleLeases {
  readonly #options: DoubleLeasesOptions
  readonly #stopping = new AbortController()
  readonly #unsubscribe: () => void
  readonly #selfCheckTimer: NodeJS.Timeout
  /** The end of the latest interval that this node signed but that its journal lacks. */
  #missingUntilAt: number | undefined

  constructor(options: DoubleLeasesOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
    this.#selfCheckTimer = setTimeout(
      () => void this.#checkOwnJournal(),
      options.connectedMs ?? STARTUP_DELAY_MS
    ).unref()
  }

  /** Warnings for this node's owner, based on what other nodes know about it. */
  get warnings(): string[] {
    const { proofs, self } = this.#options
    const proof = proofs.of(self)
    const warnings: string[] = []
    if (this.#missingUntilAt !== undefined)
      warnings.push(
        `this node's data directory is an outdated copy: jobs and receipts up to ${dateText(this.#missingUntilAt, 16)} UTC are missing here, which does not affect this node's reputation`
      )
    if (proof !== undefined)
      warnings.push(
        `there is a double-lease proof that this node leased ${proof.unit} to two jobs at the same time, so requesters try it last until ${dateText(proof.untilAt, 10)}: if another machine has the same key, generate a new one there with swarm key new`
      )
    return warnings
  }

  /**
   * Runs once, soon after startup. Witnesses know what this node last signed. If the journal lacks that, the data
   * directory is an outdated copy.
   */
  async #checkOwnJournal(): Promise<void> {
    const { self, network, verify, stateOf } = this.#options
    const latestIntervals = await Promise.all(
      this.#witnesses(self).map(async (peer) => await this.#queryWitness(peer, { provider: self, time: '', proof: '' }))
    )
    const { signedUntil = {} } = stateOf().provider.table
    for (const latest of latestIntervals) {
      const opened = openEnvelope(Buffer.from(latest, 'base64'), { network, verify, wallMs: ANY_TIME })
      if (!opened.ok || opened.message.from !== self || opened.message.body.type !== 'unitTime') continue
      const { units, untilAt } = opened.message.body
      if (units.some((unit) => untilAt > (signedUntil[unit] ?? 0)))
        this.#missingUntilAt = Math.max(untilAt, this.#missingUntilAt ?? 0)
    }
    if (this.#missingUntilAt !== undefined)
      this.#options.events.emit({ event: 'journal:older', untilAt: this.#missingUntilAt })
  }

  stop(): void {
    clearTimeout(this.#selfCheckTimer)
    this.#unsubscribe()
    this.#stopping.abort()
  }

  /** Reports to the protocol which providers have a double-lease proof against them, and so lose their reputation. */
  reportOffenders(): void {
    const broken = Object.fromEntries(this.#options.proofs.all.map(({ peer, untilAt }) => [peer, untilAt]))
    this.#options.report({ type: 'brokenPromises', broken })
  }

  /** Handles another node's request, which submits a signed interval or a proof. */
  handleRequest({ provider, time, proof }: DoubleLeaseRequest, from: PeerId): WitnessResponse {
    const { proofs, witness } = this.#options
    if (proof !== '') this.#addProof(Buffer.from(proof, 'base64'))
    if (time !== '') this.#onNewProof(witness.observe(new Uint8Array(Buffer.from(time, 'base64')), from))
    return {
      proof: toBase64(proofs.of(provider)),
      latest: provider === from ? toBase64(witness.latestOf(provider)) : ''
    }
  }

  #onEvent({ event, job = '', attempt = 0, peer }: LogEvent): void {
    if (event !== 'receipt:countersigned' || typeof peer !== 'string') return
    const { stateOf, witness, self } = this.#options
    const unitTime = stateOf().requester.jobs[job]?.ends[endKey(attempt, peer)]?.end.receipt?.body.unitTime
    if (unitTime?.bytes === undefined) return
    this.#onNewProof(witness.observe(unitTime.bytes, self))
    const request = { provider: peer, time: Buffer.from(unitTime.bytes).toString('base64'), proof: '' }
    for (const each of this.#witnesses(peer)) void this.#queryWitness(each, request)
  }

  #witnesses(provider: PeerId): PeerId[] {
    const connected = this.#options.p2p.peers().filter((view) => view.connected && view.peer !== provider)
    const ranked = connected
      .map(({ peer }) => ({ peer, rank: createHash('sha256').update(`${provider}/${peer}`).digest() }))
      .sort((a, b) => Buffer.compare(a.rank, b.rank))
      .map(({ peer }) => peer)
    const others = ranked.slice(COMMON_WITNESSES)
    while (others.length > RANDOM_WITNESSES) others.splice(randomInt(others.length), 1)
    return [...ranked.slice(0, COMMON_WITNESSES), ...others]
  }

  /**
   * Sends a request to a witness. Returns the provider's latest signed interval if the provider is this node, and ''
   * otherwise.
   */
  async #queryWitness(peer: PeerId, request: Omit<DoubleLeaseRequest, 'kind' | 'job' | 'attempt'>): Promise<string> {
    const signal = AbortSignal.any([this.#stopping.signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const full: DoubleLeaseRequest = { kind: 'promise', job: '', attempt: 0, ...request }
    // The peer may be offline. The next job tries again.
    const response = await requestTransferJson(this.#options.p2p, peer, full, signal, MAX_RESPONSE_BYTES).catch(
      () => undefined
    )
    const { proof, latest } = (response ?? {}) as Partial<WitnessResponse>
    if (typeof proof === 'string' && proof !== '') this.#addProof(Buffer.from(proof, 'base64'))
    return typeof latest === 'string' ? latest : ''
  }

  #addProof(bytes: Uint8Array): void {
    const proof = this.#options.proofs.add(bytes)
    this.#onNewProof(proof && { proof, partners: [] })
  }

  /** Notifies this node's owner of a new proof, and sends it to the nodes that have used the provider. */
  #onNewProof(newProof: NewProof | undefined): void {
    if (newProof === undefined) return
    const { proof, partners } = newProof
    const { peer, unit, at, forMs, untilAt } = proof
    this.#options.events.emit({ event: 'promise:broken', peer, unit, at, forMs, untilAt })
    this.reportOffenders()
    for (const partner of partners)
      if (partner !== this.#options.self)
        void this.#queryWitness(partner, { provider: peer, time: '', proof: toBase64(proof) })
  }
}

function toBase64(signed: { bytes: Uint8Array } | undefined): string {
  return signed === undefined ? '' : Buffer.from(signed.bytes).toString('base64')
}

function dateText(at: number, chars: number): string {
  return new Date(at).toISOString().slice(0, chars).replace('T', ' ')
}
