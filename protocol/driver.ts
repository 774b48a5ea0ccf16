/**
 * Runs a peer's state machine, both in a node and in the simulators. Each input causes one transition:
 *
 * 1. The state machine decides, and the in-memory state changes immediately.
 * 2. The durable records are written to the store as one entry.
 * 3. The effects run once that entry is on disk and the effects of all earlier transitions have started.
 *
 * Later transitions are decided in the meantime, so the store can batch its writes. A timer can therefore fire after
 * the state machine has replaced or cleared it. The driver drops such stale timers.
 */
import { isDurable } from './journal.ts'
import type { Effect } from './effects.ts'
import type { Input } from './inputs.ts'
import type { Decision, JournalRecord, StateMachine, Moment } from './state-machine.ts'

/** `S` is the state machine's state type, and `R` its record type. */
export interface DriverOptions<S, R extends JournalRecord> {
  stateMachine: Pick<StateMachine<S, R>, 'decide'>
  state: S
  /** The time of the next transition, and its random numbers. */
  clock: () => Moment
  /** Starts writing an entry. The store must call `Driver.written` once per persisted entry, in order. */
  store: (entry: R[]) => void
  /** Runs an effect. Its result arrives as a later input. */
  world: (effect: Effect) => void
  /** Called after each transition with the new state, before its effects. */
  onState?: ((state: S) => void) | undefined
}

/** A transition whose effects wait until journal entry number `entry` is persisted. */
interface PendingTransition {
  effects: readonly Effect[]
  entry: number
  next: PendingTransition | undefined
}

/** After a restart, create a new driver with the state recovered from the store. */
export class Driver<S, R extends JournalRecord> {
  state: S
  #options: DriverOptions<S, R>
  /** Inputs that arrived during a transition. */
  #inputs: Input[] = []
  /** The queue of pending transitions. It is a linked list because an array slows the simulator by about 5 %. */
  #first: PendingTransition | undefined
  #last: PendingTransition | undefined
  #entries = 0
  #writtenEntries = 0
  #isDeciding = false
  #isRunningEffects = false
  #isStopped = false

  constructor(options: DriverOptions<S, R>) {
    this.#options = options
    this.state = options.state
  }

  /** Whether effects wait for the store. */
  get isWaiting(): boolean {
    return this.#first !== undefined
  }

  /** Handles an input. Its transition has ended when this returns, unless it was called during another transition. */
  input(input: Input): void {
    if (this.#isStopped) return
    if (this.#isDeciding) {
      this.#inputs.push(input)
      return
    }
    this.#isDeciding = true
    try {
      this.#transition(input)
      while (this.#inputs.length > 0) this.#transition(this.#inputs.shift() as Input)
    } finally {
      this.#isDeciding = false
    }
    this.#runEffects()
  }

  /** Signals that the oldest pending entry has been persisted. */
  written(): void {
    this.#writtenEntries++
    this.#runEffects()
  }

  /** Stops processing inputs and running effects, even in the middle of a transition. */
  stop(): void {
    this.#isStopped = true
    this.#inputs = []
    this.#first = this.#last = undefined
  }

  /** Updates the in-memory state only, without storing records or running effects. */
  step(input: Input, at: Moment): Decision<S, R> {
    const decision = this.#options.stateMachine.decide(this.state, input, at)
    this.state = decision.state
    return decision
  }

  #transition(input: Input): void {
    if (input.type === 'timer' && this.#isStale(input.key)) return
    const { clock, store, onState } = this.#options
    const { records, effects } = this.step(input, clock())
    if (this.#isStopped) return
    const entry = records.length === 0 ? records : records.filter(isDurable)
    if (entry.length > 0) this.#entries++
    const pending: PendingTransition = { effects, entry: this.#entries, next: undefined }
    if (this.#last === undefined) this.#first = pending
    else this.#last.next = pending
    this.#last = pending
    if (entry.length > 0) store(entry)
    onState?.(this.state)
  }

  /** Whether an effect that still waits for the store replaces or clears this timer. */
  #isStale(key: string): boolean {
    for (let pending = this.#first; pending !== undefined; pending = pending.next) {
      for (const effect of pending.effects)
        if ((effect.type === 'setTimer' || effect.type === 'clearTimer') && effect.key === key) return true
    }
    return false
  }

  /** Runs the effects of all transitions that no longer have to wait, in order. */
  #runEffects(): void {
    if (this.#isRunningEffects || this.#isDeciding) return
    this.#isRunningEffects = true
    try {
      for (
        let pending = this.#first;
        pending !== undefined && pending.entry <= this.#writtenEntries;
        pending = this.#first
      ) {
        this.#first = pending.next
        if (pending.next === undefined) this.#last = undefined
        for (const effect of pending.effects) {
          if (this.#isStopped) return
          this.#options.world(effect)
        }
      }
    } finally {
      this.#isRunningEffects = false
    }
  }
}
