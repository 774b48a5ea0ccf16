/**
 * Runs a peer's machine, in a node as in the simulators. Each input is one turn:
 *
 * 1. The machine decides, and the state changes at once.
 * 2. The durable records go to the store as one entry.
 * 3. The effects wait until the entry is on the disk and the effects of all earlier turns have begun.
 *
 * Later turns are decided meanwhile, so the store can write several entries together. A timer can therefore fire after
 * the machine has replaced or cleared it. Such a timer is stale, and never reaches the machine.
 */
import { isDurable } from './journal.ts'
import type { Effect } from './effects.ts'
import type { Input } from './inputs.ts'
import type { Decision, JournalRecord, Machine, Moment } from './machine.ts'

/** What surrounds a machine. `S` and `R` are its state and its records. */
export interface DriverOptions<S, R extends JournalRecord> {
  machine: Pick<Machine<S, R>, 'decide'>
  /** The state to begin with. */
  state: S
  /** The time of the next turn, and its random numbers. */
  clock: () => Moment
  /** Begins to write an entry. `Driver.written` has to be called for each one that is on the disk, in order. */
  store: (entry: R[]) => void
  /** Carries out an effect. What comes of it is a later input. */
  world: (effect: Effect) => void
  /** Called after each turn with the new state, before its effects. */
  onState?: ((state: S) => void) | undefined
  /** Lets stale timers act, as release 0.3 did. Only for simulations, whose released traces contain some. @default false */
  passesStaleTimers?: boolean | undefined
}

/** A turn whose effects have not begun. They wait for the entry with this number. */
interface Turn {
  effects: readonly Effect[]
  entry: number
  next: Turn | undefined
}

/** After a restart, a new driver goes on with the state that the store gives. */
export class Driver<S, R extends JournalRecord> {
  state: S
  #options: DriverOptions<S, R>
  /** Inputs that arrived during a turn. */
  #inputs: Input[] = []
  /** The turns that wait, as a list of their own: arrays cost the simulator about 5 % of its speed. */
  #first: Turn | undefined
  #last: Turn | undefined
  #entries = 0
  #writtenEntries = 0
  #isDeciding = false
  #isActing = false
  #isStopped = false

  constructor(options: DriverOptions<S, R>) {
    this.#options = options
    this.state = options.state
  }

  /** Whether effects wait for the store. */
  get isWaiting(): boolean {
    return this.#first !== undefined
  }

  /** Handles an input. Its turn has ended when this returns, unless it was called during another turn. */
  input(input: Input): void {
    if (this.#isStopped) return
    if (this.#isDeciding) {
      this.#inputs.push(input)
      return
    }
    this.#isDeciding = true
    try {
      this.#turn(input)
      while (this.#inputs.length > 0) this.#turn(this.#inputs.shift() as Input)
    } finally {
      this.#isDeciding = false
    }
    this.#act()
  }

  /** The next entry is on the disk. */
  written(): void {
    this.#writtenEntries++
    this.#act()
  }

  /** Ends all decisions and effects, also in the middle of a turn. */
  stop(): void {
    this.#isStopped = true
    this.#inputs = []
    this.#first = this.#last = undefined
  }

  /** Decides and changes the state, and leaves it at that: nothing is stored, and no effect follows. */
  step(input: Input, at: Moment): Decision<S, R> {
    const decision = this.#options.machine.decide(this.state, input, at)
    this.state = decision.state
    return decision
  }

  #turn(input: Input): void {
    if (input.type === 'timer' && this.#isStale(input.key)) return
    const { clock, store, onState } = this.#options
    const { records, effects } = this.step(input, clock())
    if (this.#isStopped) return
    const entry = records.length === 0 ? records : records.filter(isDurable)
    if (entry.length > 0) this.#entries++
    const turn: Turn = { effects, entry: this.#entries, next: undefined }
    if (this.#last === undefined) this.#first = turn
    else this.#last.next = turn
    this.#last = turn
    if (entry.length > 0) store(entry)
    onState?.(this.state)
  }

  /** Whether an effect that still waits for the store replaces or clears this timer. */
  #isStale(key: string): boolean {
    if (this.#options.passesStaleTimers === true) return false
    for (let turn = this.#first; turn !== undefined; turn = turn.next) {
      for (const effect of turn.effects)
        if ((effect.type === 'setTimer' || effect.type === 'clearTimer') && effect.key === key) return true
    }
    return false
  }

  /** Runs the effects of all turns that no longer have to wait, in order. */
  #act(): void {
    if (this.#isActing || this.#isDeciding) return
    this.#isActing = true
    try {
      for (let turn = this.#first; turn !== undefined && turn.entry <= this.#writtenEntries; turn = this.#first) {
        this.#first = turn.next
        if (turn.next === undefined) this.#last = undefined
        for (const effect of turn.effects) {
          if (this.#isStopped) return
          this.#options.world(effect)
        }
      }
    } finally {
      this.#isActing = false
    }
  }
}
