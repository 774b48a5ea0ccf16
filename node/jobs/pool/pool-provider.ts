/** A provider started by a pool. It reports to the pool, drains on request, and exits if the pool is gone. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { POOL_OF_NOTE, REPORT_EVERY_MS } from '../../../protocol/pool/types.ts'
import { Changes } from '../../core/changes.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { omitUndefined } from '../../core/given.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin, within } from '../../core/waiting.ts'
import { FULL_ISOLATION } from '../../machine/privileged/isolation.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { ProviderView } from '../node.ts'
import type { NodeParts } from '../running/parts.ts'
import { askPeer } from '../peer-requests/request.ts'
import {
  MAX_LEASES,
  MAX_REASON_CHARS,
  MAX_REPLY_CHARS,
  type PoolProviderCapabilities,
  POOL_REPORT_KEY,
  type Reply,
  ReplySchema,
  type Report
} from './messages.ts'
import { type ObligationDependencies, Obligations } from './obligations.ts'
import type { PoolRole, RoleNode } from '../running/pool-role.ts'

/** How long an idle provider waits for an unreachable pool. Long enough for a pool to restart. */
const POOL_TIMEOUT_MS = 3 * MINUTE_MS
const POLL_MS = 500
const FIRST_RETRY_MS = 250
const DIAL_MS = 5000
/** How long a new provider waits for its connections to requesters before it tells the pool that it is ready. */
const CONNECT_WAIT_MS = 1000
const WAKE_EVENTS = /^(hold|lease|gang|provider|receipt|token):/

export type PoolProviderParts = ObligationDependencies & Pick<NodeParts, 'config' | 'events' | 'p2p' | 'ownerLink'>

type Status = Pick<Report, 'phase' | 'reason' | 'offer'>

export class PoolProvider implements PoolRole {
  readonly #parts: PoolProviderParts
  readonly #slot: number
  readonly #poolTimeoutMs: number
  readonly #stopped = new AbortController()
  readonly #wakeUp = new Changes()
  readonly #obligations: Obligations
  readonly #leases: Report['leases'] = []
  #pool: PeerId | undefined
  /** The number of consecutive failed reports. */
  #failures = 0
  #problem = 'it has not joined yet'
  #reachedMono = 0
  /** The last status that the pool has received, as JSON. */
  #lastSentStatus = ''
  #wasReady = false
  #running: Promise<void> | undefined

  constructor(parts: PoolProviderParts, slot: number, poolTimeoutMs = POOL_TIMEOUT_MS) {
    this.#parts = parts
    this.#slot = slot
    this.#poolTimeoutMs = poolTimeoutMs
    this.#obligations = new Obligations(parts, this.#stopped.signal)
  }

  settings(baseSettings: ProviderSettings): ProviderSettings {
    return this.#pool === undefined
      ? baseSettings
      : { ...baseSettings, notes: { ...baseSettings.notes, [POOL_OF_NOTE]: this.#pool } }
  }

  /**
   * Accept no jobs before reaching the pool, because a pool stops a provider that never reports, along with its jobs.
   */
  get notOffered(): string | undefined {
    return this.#pool === undefined ? 'it has not reached its pool yet' : undefined
  }

  get about(): PoolRole['about'] {
    return omitUndefined({ poolOf: this.#pool })
  }

  get warnings(): string[] {
    return this.#failures === 0
      ? []
      : [`the pool cannot be reached (${this.#problem}); without it, this provider exits once idle`]
  }

  reportSoon(): void {
    this.#lastSentStatus = ''
    this.#wakeUp.tell()
  }

  start(node: RoleNode): void {
    const unsubscribe = this.#parts.events.subscribe((event) => this.#onEvent(event))
    this.#stopped.signal.addEventListener('abort', unsubscribe)
    this.#reachedMono = this.#parts.clock.monoMs()
    this.#running = this.#run(node)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#wakeUp.tell()
    await this.#running
  }

  #onEvent(logged: LogEvent): void {
    const { event, job = '', attempt = 0, peer: requester = '' } = logged
    this.#obligations.onEvent(logged)
    if (event === 'lease:granted' && this.#leases.length < MAX_LEASES) this.#leases.push({ job, attempt, requester })
    if (WAKE_EVENTS.test(event)) this.#wakeUp.tell()
  }

  async #run(node: RoleNode): Promise<void> {
    const { clock, events, ownerLink } = this.#parts
    const { signal } = this.#stopped
    while (!signal.aborted) {
      const woken = this.#wakeUp.next
      const isBusy = this.#obligations.check()
      const sinceContactMs = clock.monoMs() - this.#reachedMono
      const hasJoined = ownerLink.pass !== ''
      if (!isBusy && sinceContactMs > this.#poolTimeoutMs && (this.#failures > 0 || !hasJoined)) {
        events.emit({ event: 'pool:lost', reason: this.#problem })
        // Errors are reported through `node.closed`.
        return void node.close().catch(() => {})
      }
      const status = this.#status(node.provider.view(), isBusy)
      const hasUpdate = JSON.stringify(status) !== this.#lastSentStatus || this.#leases.length > 0 || this.#failures > 0
      if (hasJoined && (hasUpdate || sinceContactMs >= REPORT_EVERY_MS - POLL_MS)) await this.#report(node, status)
      const retryMs = Math.min(REPORT_EVERY_MS, FIRST_RETRY_MS * 2 ** (this.#failures - 1))
      await (this.#failures === 0 ? within(POLL_MS, woken) : delay(retryMs, undefined, { signal }).catch(() => {}))
    }
  }

  #status(view: ProviderView, isBusy: boolean): Status {
    if (view.draining) return { phase: isBusy ? 'draining' : 'drained' }
    const isTesting = !this.#wasReady && (view.settings.testing ?? []).length > 0
    const reason = view.notOffered ?? (isTesting ? 'it is testing its GPUs' : undefined)
    this.#wasReady ||= reason === undefined
    if (reason === undefined) return { phase: isBusy ? 'busy' : 'idle', offer: capabilitiesOf(view) }
    if (isBusy) return { phase: 'busy' }
    return {
      phase: 'starting',
      ...(reason !== this.notOffered && { reason: reason.slice(0, MAX_REASON_CHARS).toWellFormed() })
    }
  }

  async #report(node: RoleNode, status: Status): Promise<void> {
    const { clock, ownerLink } = this.#parts
    this.#lastSentStatus = JSON.stringify(status)
    try {
      const knownPool = this.#failures === 0 ? this.#pool : undefined
      const { pool, drain, requesters } = await (knownPool === undefined
        ? this.#findPoolAndSend(status)
        : this.#send(knownPool, status))
      this.#failures = 0
      this.#reachedMono = clock.monoMs()
      if (drain && !node.provider.view().draining) node.provider.drain().catch(() => {})
      const connecting = this.#connectToRequesters(drain ? [] : requesters)
      if (pool === this.#pool) return
      await settleWithin(CONNECT_WAIT_MS, connecting)
      this.#pool = pool
      node.provider.refreshPeople()
      ownerLink.checkInSoon()
    } catch (error) {
      this.#failures++
      this.#problem = ((error instanceof AggregateError ? error.errors[0] : error) as Error).message
    }
  }

  /** Dials all of the pool's addresses, and reports to it. A pool may have a different peer ID after a restart. */
  async #findPoolAndSend(status: Status): Promise<Reply & { pool: PeerId }> {
    const { config, p2p } = this.#parts
    const dialing = new AbortController()
    const timer = setTimeout(() => dialing.abort(new Error('no answer')), DIAL_MS)
    const signal = AbortSignal.any([this.#stopped.signal, dialing.signal])
    const contacted = new Set<PeerId>()
    const tries = config.poolNode.map(async (address) => {
      const peer = await p2p.dial(withoutPeer(address), signal)
      // Send to each peer only once: a duplicate report could arrive after a newer one.
      if (contacted.has(peer)) throw new Error('no answer')
      contacted.add(peer)
      return await this.#send(peer, status)
    })
    return await Promise.any(tries).finally(() => {
      clearTimeout(timer)
      dialing.abort()
    })
  }

  /**
   * Sends a report. Both sides include a `pass`, which proves that they joined with the same token. A pool that has no
   * pass yet still gets the report, so that it does not stop a busy provider, but its reply is rejected.
   */
  async #send(pool: PeerId, status: Status): Promise<Reply & { pool: PeerId }> {
    const { client, ownerLink } = this.#parts
    const leases = pool === this.#pool ? [...this.#leases] : []
    const body: Report = { ...status, pass: ownerLink.pass, slot: this.#slot, leases }
    const reply = await askPeer(client, {
      peer: pool,
      key: POOL_REPORT_KEY,
      body,
      schema: ReplySchema,
      maxChars: MAX_REPLY_CHARS,
      signal: this.#stopped.signal
    })
    if (!ownerLink.hasSameToken(pool, reply.pass)) throw new Error('it has not joined with the same token')
    this.#leases.splice(0, leases.length)
    return { ...reply, pool }
  }

  async #connectToRequesters(requesters: Reply['requesters']): Promise<void> {
    const { p2p } = this.#parts
    const connected = new Set(p2p.peers().flatMap((view) => (view.connected ? view.peer : [])))
    await Promise.allSettled(
      requesters.map(async ({ peer, addrs }) => {
        if (connected.has(peer)) return
        p2p.learn(peer, addrs)
        await p2p.connect(peer, this.#stopped.signal)
      })
    )
  }
}

/**
 * The capabilities that this provider reports to its pool. Returns undefined while some GPUs are withheld from jobs,
 * since that is not representative of the pool's next provider.
 */
function capabilitiesOf({
  settings,
  isolation = FULL_ISOLATION,
  strangersRefused
}: ProviderView): PoolProviderCapabilities | undefined {
  const { units, versions, maxSlots = 1, egress = '', builds = false, withheld = [], together, withoutNccl } = settings
  return withheld.length > 0
    ? undefined
    : {
        units,
        versions,
        isolation,
        maxSlots,
        egress,
        builds,
        ...(strangersRefused && { strangersRefused: strangersRefused.reason.slice(0, MAX_REASON_CHARS) }),
        ...(together && { together }),
        ...(withoutNccl && { withoutNccl })
      }
}
