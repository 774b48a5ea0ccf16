/** Counts the consecutive replicas that ended early. That decides how long the next one waits, and when to give up. */
import type { Replica } from './replica.ts'
import { ReplicaState } from './state.ts'

/** The program is considered broken after this many consecutive replicas fail before becoming ready. */
export const MAX_FAILURES = 3
/** The initial and maximum backoff before starting a replica after a failure. */
const BACKOFF_MS = 1_000
const MAX_BACKOFF_MS = 60_000

type Progress = Pick<Replica, 'id' | 'state' | 'isStable'>

interface Exit {
  /** The replicas that existed at that time. They cannot show that its cause is gone. */
  others: readonly Progress[]
  wasReady?: boolean
  isDownload?: boolean
}

export class ExitStreak {
  /** Early exits for any reason. */
  exits = 0
  /** Those that count towards `MAX_FAILURES`. */
  failures = 0
  #last: Exit = { others: [] }

  get backoffMs(): number {
    return this.exits === 0 ? 0 : Math.min(MAX_BACKOFF_MS, BACKOFF_MS * 2 ** (this.exits - 1))
  }

  /** @param exits the new length of the streak */
  add(exit: Exit, exits: number = this.exits + 1): void {
    this.exits = exits
    this.#last = exit
  }

  reset(): void {
    this.exits = 0
    this.failures = 0
    this.#last = { others: [] }
  }

  /** Ends the streak if a later replica has got further than the last one that exited. */
  observe(replicas: readonly Progress[]): void {
    const hasPassed = ({ state, isStable }: Progress): boolean =>
      state === ReplicaState.ready && (isStable || this.#last.wasReady !== true)
    if (replicas.some((replica) => !this.#isEarlier(replica) && hasPassed(replica))) this.reset()
  }

  /** Whether a replica's failed download is already counted, because it ran beside the last one that failed. */
  coversDownload(replica: Progress): boolean {
    return this.#last.isDownload === true && this.#isEarlier(replica)
  }

  #isEarlier({ id }: Progress): boolean {
    return this.#last.others.some((other) => other.id === id)
  }
}
