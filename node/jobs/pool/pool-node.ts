/**
 * A pool: connects its state machine to the cluster, its providers and its owner. Each provider runs in a numbered
 * slot, and periodically reports its phase and its capabilities (`offer`), which the pool advertises.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { type PoolAction, type PoolInput, type PoolView, REPORT_EVERY_MS } from '../../../protocol/pool/types.ts'
import { poolViewOf } from '../../../protocol/provider/bidding/pool.ts'
import { isAddress } from '../../core/config/address-kinds.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { omitUndefined } from '../../core/given.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import type { Isolation } from '../../machine/privileged/isolation.ts'
import type { NodeParts } from '../running/parts.ts'
import { askPeer } from '../peer-requests/request.ts'
import { Cluster } from './cluster.ts'
import type { PoolFile } from './file.ts'
import { type PoolProviderCapabilities, POOL_PROMPT_KEY, type Reply, type Report } from './messages.ts'
import { expectedCapabilities } from './offer.ts'
import type { PoolRole, RoleNode } from '../running/pool-role.ts'

/**
 * How long a provider's reported capabilities are used. They must expire: the cluster may change, and a pool that
 * refuses jobs starts no provider that would reveal this.
 */
const CAPABILITIES_TTL_MS = 30 * MINUTE_MS
const REQUESTER_TTL_MS = 2 * MINUTE_MS
const MAX_REQUESTERS = 32
const REPORT_TIMEOUT_MS = 2 * REPORT_EVERY_MS
const RELEASE_TIMEOUT_MS = 12_000
const RELEASE_POLL_MS = 50

export type PoolNodeParts = Pick<
  NodeParts,
  'config' | 'version' | 'membership' | 'clock' | 'events' | 'p2p' | 'client' | 'interpreter' | 'ownerLink'
>

export class PoolNode implements PoolRole {
  readonly #parts: PoolNodeParts
  readonly #file: PoolFile
  readonly #expectedCapabilities: PoolProviderCapabilities
  readonly #cluster: Cluster
  readonly #stopped = new AbortController()
  /** The last report from each slot, unless it has timed out. */
  readonly #providers = new Map<number, { peer: PeerId; phase: Report['phase']; mono: number }>()
  /** The providers being drained, by slot. */
  readonly #draining = new Map<number, PeerId>()
  /** Slots that this process has started and that have not reported yet. Their providers accept no jobs yet. */
  readonly #awaitingFirstReport = new Set<number>()
  /** When each requester last contacted the pool, oldest first. */
  readonly #requesters = new Map<PeerId, number>()
  #reportedCapabilities: { offer: PoolProviderCapabilities; peer: PeerId; mono: number } | undefined
  #lastView: PoolView | undefined
  #isReleasing = false
  #node: RoleNode | undefined

  constructor(parts: PoolNodeParts, file: PoolFile) {
    this.#parts = parts
    this.#file = file
    this.#expectedCapabilities = expectedCapabilities(parts.config, file, parts.version)
    this.#cluster = new Cluster({
      backend: file.backend,
      addrs: () => parts.p2p.addrs().filter((address) => isAddress(address, true)),
      input: (input) => this.#input(input),
      monoMs: () => parts.clock.monoMs()
    })
  }

  settings({ poolProblem: _, ...baseSettings }: ProviderSettings): ProviderSettings {
    const { config, ownerLink } = this.#parts
    const { max, idle: idleMs, startTimeout: startTimeoutMs, maxTime: maxTimeMs } = this.#file
    const {
      isolation: __,
      strangersRefused: ___,
      ...offer
    } = this.#reportedCapabilities?.offer ?? this.#expectedCapabilities
    return {
      ...baseSettings,
      together: [],
      withoutNccl: [],
      ...offer,
      // Only a provider knows its free disk space, so use the configured limits.
      diskMib: config.blobCacheMib + config.imageMib,
      indexes: config.packageIndexes,
      pool: { max, idleMs, startTimeoutMs, ...omitUndefined({ maxTimeMs }) },
      ...omitUndefined({ poolProblem: ownerLink.whyNoAdmission })
    }
  }

  get isolation(): Isolation {
    return (this.#reportedCapabilities?.offer ?? this.#expectedCapabilities).isolation
  }

  get strangersRefused(): PoolRole['strangersRefused'] {
    const reason = this.#reportedCapabilities?.offer.strangersRefused
    if (reason === undefined) return undefined
    return { code: 'cannot-confine', reason: `a provider of this pool reports: ${reason}` }
  }

  get about(): PoolRole['about'] {
    return omitUndefined({ pool: poolViewOf(this.#parts.interpreter.state.provider, this.#parts.clock.monoMs()) })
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
      this.#awaitingFirstReport.add(action.slot)
      this.#draining.delete(action.slot)
    }
    this.#providers.delete(action.slot)
    this.#cluster.act(action)
  }

  /** Stops the idle providers. The others exit on their own once idle, unless a pool has returned by then. */
  async release(): Promise<void> {
    const { clock } = this.#parts
    this.#isReleasing = true
    this.#cluster.cancelStarts()
    const stopped = new Set<number>()
    for (const endMono = clock.monoMs() + RELEASE_TIMEOUT_MS; clock.monoMs() < endMono; await delay(RELEASE_POLL_MS)) {
      const remainingSlots = this.#cluster.slots?.filter(({ slot, phase }) => {
        const reported = this.#providers.get(slot)?.phase
        return phase !== 'stopping' && !stopped.has(slot) && reported !== 'busy' && reported !== 'draining'
      })
      if (remainingSlots?.length === 0) return
      for (const { slot, phase } of remainingSlots ?? []) {
        const provider = this.#providers.get(slot)
        if (provider !== undefined && provider.phase !== 'drained') this.#drain(slot, provider.peer)
        else if (provider !== undefined || phase !== 'running' || this.#awaitingFirstReport.has(slot)) {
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
    this.#requestReport(peer)
  }

  /** Asks the provider to report now. Otherwise it learns of the change with its next report. */
  #requestReport(peer: PeerId): void {
    const request = { peer, key: POOL_PROMPT_KEY, body: {}, schema: z.unknown(), signal: this.#stopped.signal }
    askPeer(this.#parts.client, request).catch(() => {})
  }

  /** Handles a provider's report. `pass` proves that it joined with the same token as the pool. */
  async handleReport({ pass, offer, ...report }: Report, peer: PeerId): Promise<Reply> {
    const { ownerLink, clock, p2p } = this.#parts
    if (!ownerLink.hasSameToken(peer, pass)) throw new Error('it has another join token')
    const { slot, phase } = report
    if (this.#providers.get(slot)?.peer !== peer) this.#cluster.expectChange()
    this.#providers.set(slot, { peer, phase, mono: clock.monoMs() })
    this.#awaitingFirstReport.delete(slot)
    if (offer !== undefined) this.#adoptCapabilities(offer, peer)
    this.#input({ type: 'reported', report: { ...report, peer } })
    const requesters = await Promise.all(
      [...this.#requesters.keys()].map(async (requester) => ({ peer: requester, addrs: await p2p.addrsOf(requester) }))
    )
    const drain = this.#draining.get(slot) === peer || (this.#isReleasing && phase !== 'busy')
    // Clear the drain request once it is done. Otherwise a provider with a persistent data directory, which restarts
    // with the same peer ID, would be drained again.
    if (phase === 'drained') this.#draining.delete(slot)
    return { pass: ownerLink.pass, drain, requesters }
  }

  /**
   * Adopts a provider's reported capabilities. Follows one provider at a time, so that differing providers do not
   * change the pool's advert with each report. `refreshPeople` reapplies the provider settings.
   */
  #adoptCapabilities(offer: PoolProviderCapabilities, peer: PeerId): void {
    const previous = this.#reportedCapabilities
    const mono = this.#parts.clock.monoMs()
    if (previous !== undefined && previous.peer !== peer && mono - previous.mono < REPORT_TIMEOUT_MS) return
    this.#reportedCapabilities = { offer, peer, mono }
    if (!isDeepStrictEqual(offer, previous?.offer)) this.#node?.provider.refreshPeople()
  }

  #onEvent({ event, type, to }: LogEvent): void {
    if (event !== 'message:sent' || type !== 'poolStatus' || typeof to !== 'string') return
    const { clock } = this.#parts
    const isKnown = this.#requesters.delete(to)
    if (this.#requesters.size < MAX_REQUESTERS) this.#requesters.set(to, clock.monoMs())
    if (!isKnown && this.#requesters.has(to)) for (const { peer } of this.#providers.values()) this.#requestReport(peer)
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
    for (const [peer, mono] of this.#requesters) if (now - mono > REQUESTER_TTL_MS) this.#requesters.delete(peer)
    for (const [slot, { mono }] of this.#providers) {
      if (now - mono <= REPORT_TIMEOUT_MS) continue
      this.#providers.delete(slot)
      this.#cluster.expectChange()
    }
    if (this.#reportedCapabilities === undefined || now - this.#reportedCapabilities.mono <= CAPABILITIES_TTL_MS) return
    this.#reportedCapabilities = undefined
    this.#node?.provider.refreshPeople()
  }
}
