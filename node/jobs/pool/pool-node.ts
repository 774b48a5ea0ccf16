/** A pool: connects its state machine to the cluster, its providers and its owner. */
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type PoolAction, type PoolInput, type PoolView, REPORT_EVERY_MS } from '../../../protocol/pool/types.ts'
import { poolViewOf } from '../../../protocol/provider/bidding/pool.ts'
import { isAddress } from '../../core/config/address-kinds.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { given } from '../../core/given.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import type { Isolation } from '../../machine/privileged/isolation.ts'
import type { NodeParts } from '../running/parts.ts'
import { answering, ask } from '../tokens/check-in.ts'
import { Cluster } from './cluster.ts'
import type { PoolFile } from './file.ts'
import {
  MAX_REPORT_CHARS,
  type Offer,
  REPORT,
  REPORT_PROMPT,
  type Reply,
  type Report,
  ReportSchema
} from './messages.ts'
import { expectedOffer } from './offer.ts'
import type { PoolRole, RoleNode } from '../running/pool-role.ts'

/** A cluster changes, and a pool that refuses a job starts no provider that could show it. */
const OFFER_KEPT_MS = 30 * MINUTE_MS
const REQUESTER_KEPT_MS = 2 * MINUTE_MS
const MAX_REQUESTERS = 32
const SILENT_MS = 2 * REPORT_EVERY_MS
const RELEASE_MS = 12_000
const RELEASE_POLL_MS = 50

export type PoolNodeParts = Pick<
  NodeParts,
  'config' | 'version' | 'membership' | 'clock' | 'events' | 'p2p' | 'client' | 'interpreter' | 'ownerLink'
>

export class PoolNode implements PoolRole {
  readonly #parts: PoolNodeParts
  readonly #file: PoolFile
  readonly #expected: Offer
  readonly #cluster: Cluster
  readonly #stopped = new AbortController()
  /** The last report from each slot, unless its provider has fallen silent. */
  readonly #providers = new Map<number, { peer: PeerId; phase: Report['phase']; mono: number }>()
  /** By slot. */
  readonly #draining = new Map<number, PeerId>()
  /** Slots that this process has started and not heard from. Their providers accept no jobs yet. */
  readonly #unheard = new Set<number>()
  /** When each one last asked, the latest last. */
  readonly #requesters = new Map<PeerId, number>()
  #reported: { offer: Offer; peer: PeerId; mono: number } | undefined
  #lastView: PoolView | undefined
  #isReleasing = false
  #node: RoleNode | undefined

  constructor(parts: PoolNodeParts, file: PoolFile) {
    this.#parts = parts
    this.#file = file
    this.#expected = expectedOffer(parts.config, file, parts.version)
    this.#cluster = new Cluster({
      backend: file.backend,
      addrs: () => parts.p2p.addrs().filter((address) => isAddress(address, true)),
      input: (input) => this.#input(input),
      monoMs: () => parts.clock.monoMs()
    })
  }

  settings({ poolProblem: _, ...own }: ProviderSettings): ProviderSettings {
    const { config, ownerLink } = this.#parts
    const { max, idle: idleMs, startTimeout: startTimeoutMs, maxTime: maxTimeMs } = this.#file
    const { isolation: __, ...offer } = this.#reported?.offer ?? this.#expected
    return {
      ...own,
      together: [],
      withoutNccl: [],
      ...offer,
      // Only a provider knows its disk.
      diskMib: config.blobCacheMib + config.imageMib,
      indexes: config.packageIndexes,
      pool: { max, idleMs, startTimeoutMs, ...given({ maxTimeMs }) },
      ...given({ poolProblem: ownerLink.whyNoAdmission })
    }
  }

  get isolation(): Isolation {
    return (this.#reported?.offer ?? this.#expected).isolation
  }

  get about(): PoolRole['about'] {
    return given({ pool: poolViewOf(this.#parts.interpreter.state.provider, this.#parts.clock.monoMs()) })
  }

  get warnings(): string[] {
    return this.#cluster.warnings
  }

  start(node: RoleNode): void {
    this.#node = node
    const unsubscribe = this.#parts.events.subscribe((event) => this.#onEvent(event))
    this.#stopped.signal.addEventListener('abort', unsubscribe)
    this.#cluster.start()
  }

  act(action: PoolAction): void {
    if (action.type === 'drain') return this.#drain(action.slot, action.peer)
    if (action.type === 'start') {
      if (this.#isReleasing) return
      this.#unheard.add(action.slot)
      this.#draining.delete(action.slot)
    }
    this.#providers.delete(action.slot)
    this.#cluster.act(action)
  }

  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    if (key !== REPORT) return undefined
    return answering(async (body) => await this.#onReport(ReportSchema.parse(body), from), MAX_REPORT_CHARS)
  }

  /** Stops the providers that have no work. The others exit by themselves once idle, unless a pool is back by then. */
  async release(): Promise<void> {
    const { clock } = this.#parts
    this.#isReleasing = true
    this.#cluster.cancelStarts()
    const stopped = new Set<number>()
    for (const endMono = clock.monoMs() + RELEASE_MS; clock.monoMs() < endMono; await delay(RELEASE_POLL_MS)) {
      const open = this.#cluster.slots?.filter(({ slot, phase }) => {
        const reported = this.#providers.get(slot)?.phase
        return phase !== 'stopping' && !stopped.has(slot) && reported !== 'busy' && reported !== 'draining'
      })
      if (open?.length === 0) return
      for (const { slot, phase } of open ?? []) {
        const provider = this.#providers.get(slot)
        if (provider !== undefined && provider.phase !== 'drained') this.#drain(slot, provider.peer)
        else if (provider !== undefined || phase !== 'running' || this.#unheard.has(slot)) {
          stopped.add(slot)
          this.act({ type: 'stop', slot })
        }
      }
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#cluster.stop()
  }

  #drain(slot: number, peer: PeerId): void {
    if (this.#draining.get(slot) === peer) return
    this.#draining.set(slot, peer)
    this.#prompt(peer)
  }

  /** Asks the provider to report now. Otherwise it learns of the change with its next report. */
  #prompt(peer: PeerId): void {
    ask(this.#parts.client, { peer, key: REPORT_PROMPT, body: {} }, this.#stopped.signal).catch(() => {})
  }

  async #onReport({ pass, offer, ...report }: Report, peer: PeerId): Promise<Reply> {
    const { ownerLink, clock, p2p } = this.#parts
    if (!ownerLink.hasSameToken(peer, pass)) throw new Error('it has another join token')
    const { slot, phase } = report
    if (this.#providers.get(slot)?.peer !== peer) this.#cluster.expectChange()
    this.#providers.set(slot, { peer, phase, mono: clock.monoMs() })
    this.#unheard.delete(slot)
    if (offer !== undefined) this.#learn(offer, peer)
    this.#input({ type: 'reported', report: { ...report, peer } })
    const requesters = await Promise.all(
      [...this.#requesters.keys()].map(async (one) => ({ peer: one, addrs: await p2p.addrsOf(one) }))
    )
    const drain = this.#draining.get(slot) === peer || (this.#isReleasing && phase !== 'busy')
    // A provider with a lasting data directory returns with the same identity.
    if (phase === 'drained') this.#draining.delete(slot)
    return { pass: ownerLink.pass, drain, requesters }
  }

  /** Follows one provider at a time, so that unequal ones do not change the advert with each report. */
  #learn(offer: Offer, peer: PeerId): void {
    const before = this.#reported
    const mono = this.#parts.clock.monoMs()
    if (before !== undefined && before.peer !== peer && mono - before.mono < SILENT_MS) return
    this.#reported = { offer, peer, mono }
    if (!isDeepStrictEqual(offer, before?.offer)) this.#node?.provider.refreshPeople()
  }

  #onEvent({ event, type, to }: LogEvent): void {
    if (event !== 'message:sent' || type !== 'poolStatus' || typeof to !== 'string') return
    const { clock } = this.#parts
    const isKnown = this.#requesters.delete(to)
    if (this.#requesters.size < MAX_REQUESTERS) this.#requesters.set(to, clock.monoMs())
    if (!isKnown && this.#requesters.has(to)) for (const { peer } of this.#providers.values()) this.#prompt(peer)
  }

  #input(input: PoolInput): void {
    const { interpreter, ownerLink, events } = this.#parts
    this.#expire()
    interpreter.report({ type: 'pool', input })
    const { pool } = this.about
    const view = pool && { ...pool, retryInMs: 0 }
    if (isDeepStrictEqual(view, this.#lastView)) return
    this.#lastView = view
    events.emit({ event: 'pool:changed', ...pool })
    ownerLink.checkInSoon()
  }

  #expire(): void {
    const now = this.#parts.clock.monoMs()
    for (const [peer, mono] of this.#requesters) if (now - mono > REQUESTER_KEPT_MS) this.#requesters.delete(peer)
    for (const [slot, { mono }] of this.#providers) {
      if (now - mono <= SILENT_MS) continue
      this.#providers.delete(slot)
      this.#cluster.expectChange()
    }
    if (this.#reported === undefined || now - this.#reported.mono <= OFFER_KEPT_MS) return
    this.#reported = undefined
    this.#node?.provider.refreshPeople()
  }
}
