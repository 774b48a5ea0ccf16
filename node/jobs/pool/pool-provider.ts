/** A provider that a pool has started: reports to it, drains when it says so, and exits if it is gone. */
import type { Duplex } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { POOL_OF_NOTE, REPORT_EVERY_MS } from '../../../protocol/pool/types.ts'
import { Changes } from '../../core/changes.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { given } from '../../core/given.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin, within } from '../../core/waiting.ts'
import { FULL_ISOLATION } from '../../machine/privileged/isolation.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { ProviderView } from '../node.ts'
import type { NodeParts } from '../running/parts.ts'
import { answering, ask } from '../tokens/check-in.ts'
import {
  MAX_LEASES,
  MAX_REASON_CHARS,
  type Offer,
  REPORT,
  REPORT_PROMPT,
  type Reply,
  ReplySchema,
  type Report
} from './messages.ts'
import { type ObligationParts, Obligations } from './obligations.ts'
import type { PoolRole, RoleNode } from '../running/pool-role.ts'

/** Long enough for a pool to restart. */
const ABSENCE_MS = 3 * MINUTE_MS
const POLL_MS = 500
const FIRST_RETRY_MS = 250
const DIAL_MS = 5000
/** How long a new provider waits for its connections to requesters before it tells the pool that it is ready. */
const GREET_MS = 1000
const CHANGES = /^(hold|lease|gang|provider|receipt|token):/

export type PoolProviderParts = ObligationParts & Pick<NodeParts, 'config' | 'events' | 'p2p' | 'ownerLink'>

type Status = Pick<Report, 'phase' | 'reason' | 'offer'>

export class PoolProvider implements PoolRole {
  readonly #parts: PoolProviderParts
  readonly #slot: number
  readonly #absenceMs: number
  readonly #stopped = new AbortController()
  readonly #woken = new Changes()
  readonly #obligations: Obligations
  readonly #leases: Report['leases'] = []
  #pool: PeerId | undefined
  /** Reports in a row that have failed. */
  #failures = 0
  #problem = 'it has not joined yet'
  #reachedMono = 0
  /** The last status that the pool has received, as JSON. */
  #sent = ''
  #wasReady = false
  #running: Promise<void> | undefined

  constructor(parts: PoolProviderParts, slot: number, absenceMs = ABSENCE_MS) {
    this.#parts = parts
    this.#slot = slot
    this.#absenceMs = absenceMs
    this.#obligations = new Obligations(parts, this.#stopped.signal)
  }

  settings(own: ProviderSettings): ProviderSettings {
    return this.#pool === undefined ? own : { ...own, notes: { ...own.notes, [POOL_OF_NOTE]: this.#pool } }
  }

  /** A pool stops a provider that it never hears from, with whatever runs there. */
  get notOffered(): string | undefined {
    return this.#pool === undefined ? 'it has not reached its pool yet' : undefined
  }

  get about(): PoolRole['about'] {
    return given({ poolOf: this.#pool })
  }

  get warnings(): string[] {
    return this.#failures === 0
      ? []
      : [`the pool cannot be reached (${this.#problem}); without it, this provider exits once idle`]
  }

  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    if (key !== REPORT_PROMPT || from !== this.#pool) return undefined
    this.#sent = ''
    this.#woken.tell()
    return answering(() => ({}))
  }

  start(node: RoleNode): void {
    const unsubscribe = this.#parts.events.subscribe((event) => this.#onEvent(event))
    this.#stopped.signal.addEventListener('abort', unsubscribe)
    this.#reachedMono = this.#parts.clock.monoMs()
    this.#running = this.#run(node)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#woken.tell()
    await this.#running
  }

  #onEvent(logged: LogEvent): void {
    const { event, job = '', attempt = 0, peer: requester = '' } = logged
    this.#obligations.onEvent(logged)
    if (event === 'lease:granted' && this.#leases.length < MAX_LEASES) this.#leases.push({ job, attempt, requester })
    if (CHANGES.test(event)) this.#woken.tell()
  }

  async #run(node: RoleNode): Promise<void> {
    const { clock, events, ownerLink } = this.#parts
    const { signal } = this.#stopped
    while (!signal.aborted) {
      const woken = this.#woken.next
      const isBusy = this.#obligations.check()
      const silentMs = clock.monoMs() - this.#reachedMono
      const hasJoined = ownerLink.pass !== ''
      if (!isBusy && silentMs > this.#absenceMs && (this.#failures > 0 || !hasJoined)) {
        events.emit({ event: 'pool:lost', reason: this.#problem })
        // `closed` reports how that went.
        return void node.close().catch(() => {})
      }
      const status = this.#status(node.provider.view(), isBusy)
      const hasUpdate = JSON.stringify(status) !== this.#sent || this.#leases.length > 0 || this.#failures > 0
      if (hasJoined && (hasUpdate || silentMs >= REPORT_EVERY_MS - POLL_MS)) await this.#report(node, status)
      const retryMs = Math.min(REPORT_EVERY_MS, FIRST_RETRY_MS * 2 ** (this.#failures - 1))
      await (this.#failures === 0 ? within(POLL_MS, woken) : delay(retryMs, undefined, { signal }).catch(() => {}))
    }
  }

  #status(view: ProviderView, isBusy: boolean): Status {
    if (view.draining) return { phase: isBusy ? 'draining' : 'drained' }
    const isTesting = !this.#wasReady && (view.settings.testing ?? []).length > 0
    const reason = view.notOffered ?? (isTesting ? 'it is testing its GPUs' : undefined)
    this.#wasReady ||= reason === undefined
    if (reason === undefined) return { phase: isBusy ? 'busy' : 'idle', offer: offerOf(view) }
    if (isBusy) return { phase: 'busy' }
    return {
      phase: 'starting',
      ...(reason !== this.notOffered && { reason: reason.slice(0, MAX_REASON_CHARS).toWellFormed() })
    }
  }

  async #report(node: RoleNode, status: Status): Promise<void> {
    const { clock, ownerLink } = this.#parts
    this.#sent = JSON.stringify(status)
    try {
      const known = this.#failures === 0 ? this.#pool : undefined
      const { pool, drain, requesters } = await (known === undefined ? this.#find(status) : this.#send(known, status))
      this.#failures = 0
      this.#reachedMono = clock.monoMs()
      if (drain && !node.provider.view().draining) node.provider.drain().catch(() => {})
      const greeted = this.#greet(drain ? [] : requesters)
      if (pool === this.#pool) return
      await settleWithin(GREET_MS, greeted)
      this.#pool = pool
      node.provider.refreshPeople()
      ownerLink.checkInSoon()
    } catch (error) {
      this.#failures++
      this.#problem = ((error instanceof AggregateError ? error.errors[0] : error) as Error).message
    }
  }

  /** A pool may have another identity after a restart. */
  async #find(status: Status): Promise<Reply & { pool: PeerId }> {
    const { config, p2p } = this.#parts
    const found = new AbortController()
    const timer = setTimeout(() => found.abort(new Error('no answer')), DIAL_MS)
    const signal = AbortSignal.any([this.#stopped.signal, found.signal])
    const asked = new Set<PeerId>()
    const tries = config.poolNode.map(async (address) => {
      const peer = await p2p.dial(withoutPeer(address), signal)
      // A second copy of the report could arrive after the next one.
      if (asked.has(peer)) throw new Error('no answer')
      asked.add(peer)
      return await this.#send(peer, status)
    })
    return await Promise.any(tries).finally(() => {
      clearTimeout(timer)
      found.abort()
    })
  }

  /** A pool that waits for its own pass learns enough to leave a busy provider alone, but is not obeyed. */
  async #send(pool: PeerId, status: Status): Promise<Reply & { pool: PeerId }> {
    const { client, ownerLink } = this.#parts
    const leases = pool === this.#pool ? [...this.#leases] : []
    const body: Report = { ...status, pass: ownerLink.pass, slot: this.#slot, leases }
    const reply = ReplySchema.parse(await ask(client, { peer: pool, key: REPORT, body }, this.#stopped.signal))
    if (!ownerLink.hasSameToken(pool, reply.pass)) throw new Error('it has not joined with the same token')
    this.#leases.splice(0, leases.length)
    return { ...reply, pool }
  }

  async #greet(requesters: Reply['requesters']): Promise<void> {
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

/** Undefined while GPUs are withheld, which says nothing about the next provider. */
function offerOf({ settings, isolation = FULL_ISOLATION }: ProviderView): Offer | undefined {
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
        ...(together && { together }),
        ...(withoutNccl && { withoutNccl })
      }
}
