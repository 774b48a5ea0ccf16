/**
 * Serializes the calls to a pool's backend (Kubernetes or Slurm): first the pending actions of the pool's state
 * machine, then a listing of the slots. A slot is a numbered place for one provider.
 */
import { isDeepStrictEqual } from 'node:util'
import type { ClusterSlot, PoolInput } from '../../../protocol/pool/types.ts'
import { Changes } from '../../core/changes.ts'
import { within } from '../../core/waiting.ts'
import type { PoolBackend } from './backend.ts'
import { MAX_REASON_CHARS } from './messages.ts'

const CALL_TIMEOUT_MS = 30_000
const TICK_MS = 1000
/**
 * The maximum polling interval. Frequent queries burden a Slurm controller, so the interval is a fifth of the time
 * since the last change, up to this.
 */
const MAX_POLL_INTERVAL_MS = 60_000
/**
 * The minimum time between stops of one slot. The state machine repeats a stop with each listing that still has the
 * slot.
 */
const STOP_RETRY_MS = 15_000

export interface ClusterOptions {
  backend: PoolBackend
  addrs: () => string[]
  input: (input: PoolInput) => void
  monoMs: () => number
  callMs?: number
}

type Action = { type: 'start' | 'stop'; slot: number }
type Listing = Extract<PoolInput, { type: 'listed' | 'unavailable' }>

export class Cluster {
  readonly #options: ClusterOptions
  readonly #stopped = new AbortController()
  readonly #wakeUp = new Changes()
  readonly #failedStops = new Map<number, string>()
  readonly #stoppedMono = new Map<number, number>()
  #actions: Action[] = []
  /** The current listing. Undefined while an action has made it stale. */
  #listing: Listing | undefined
  #lastListing: Listing | undefined
  #listedMono = -Infinity
  #changedMono = 0
  #running: Promise<void> | undefined

  constructor(options: ClusterOptions) {
    this.#options = options
  }

  /** Undefined until the cluster has been listed after the last action. */
  get slots(): ClusterSlot[] | undefined {
    return this.#listing?.type === 'listed' ? this.#listing.slots : undefined
  }

  get warnings(): string[] {
    return [...this.#failedStops].map(([slot, reason]) => `the pool cannot stop its provider ${slot}: ${reason}`)
  }

  start(): void {
    this.#running = this.#run()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#wakeUp.tell()
    await this.#running
  }

  act(action: Action): void {
    if (this.#actions.findLast(({ slot }) => slot === action.slot)?.type === action.type) return
    const now = this.#options.monoMs()
    if (action.type === 'start') this.#stoppedMono.delete(action.slot)
    else if (now - (this.#stoppedMono.get(action.slot) ?? -Infinity) < STOP_RETRY_MS) return
    else this.#stoppedMono.set(action.slot, now)
    this.#actions.push(action)
    this.#listing = undefined
    this.#wakeUp.tell()
  }

  cancelStarts(): void {
    this.#actions = this.#actions.filter(({ type }) => type !== 'start')
  }

  /** Polls more often for a while, because a change is likely. */
  expectChange(): void {
    this.#changedMono = this.#options.monoMs()
  }

  async #run(): Promise<void> {
    const { input, monoMs } = this.#options
    while (!this.#stopped.signal.aborted) {
      const action = this.#actions.shift()
      if (action !== undefined) {
        await this.#perform(action)
        continue
      }
      const pauseMs = Math.min(MAX_POLL_INTERVAL_MS, (monoMs() - this.#changedMono) / 5)
      if (this.#listing === undefined || monoMs() - this.#listedMono >= pauseMs) await this.#list()
      const woken = this.#wakeUp.next
      if (this.#listing === undefined || this.#stopped.signal.aborted) continue
      // The state machine has no timers, so it gets the same listing again until the next one is due.
      input(this.#listing)
      await within(TICK_MS, woken)
    }
  }

  async #perform({ type, slot }: Action): Promise<void> {
    const { backend, addrs, input } = this.#options
    try {
      await this.#call((signal) =>
        type === 'start' ? backend.start(slot, addrs(), signal) : backend.stop(slot, signal)
      )
      this.#failedStops.delete(slot)
      this.expectChange()
    } catch (error) {
      if (type === 'stop') this.#failedStops.set(slot, reasonOf(error))
      else input({ type: 'startFailed', slot, reason: reasonOf(error) })
    }
  }

  async #list(): Promise<void> {
    const listing = await this.#call((signal) => this.#options.backend.list(signal)).then(
      (slots): Listing => ({ type: 'listed', slots }),
      (error: unknown): Listing => ({ type: 'unavailable', reason: reasonOf(error) })
    )
    this.#listedMono = this.#options.monoMs()
    if (!isDeepStrictEqual(phasesOf(listing), phasesOf(this.#lastListing))) this.expectChange()
    this.#lastListing = listing
    // Discard the listing if actions were queued meanwhile: it would lack a slot that the state machine has requested.
    if (this.#actions.length > 0) return
    this.#listing = listing
    for (const slot of this.#failedStops.keys())
      if (this.slots?.every((one) => one.slot !== slot) === true) this.#failedStops.delete(slot)
  }

  async #call<T>(call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { callMs = CALL_TIMEOUT_MS } = this.#options
    const timeout = AbortSignal.timeout(callMs)
    try {
      return await call(AbortSignal.any([this.#stopped.signal, timeout]))
    } catch (cause) {
      throw timeout.aborted ? new Error(`the cluster has not answered within ${callMs / 1000} s`, { cause }) : cause
    }
  }
}

/** The slots' phases, for detecting changes. Omits the reasons, which may contain timestamps. */
function phasesOf(listing: Listing | undefined): unknown {
  return listing?.type === 'listed' ? new Map(listing.slots.map(({ slot, phase }) => [slot, phase])) : listing?.type
}

function reasonOf(error: unknown): string {
  return (error as Error).message.slice(0, MAX_REASON_CHARS).toWellFormed()
}
