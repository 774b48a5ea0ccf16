/** The state of a provider's queue, which `waiting.ts` and `strangers-share.ts` change. */
import type { LeaseKey } from '../effects.ts'
import type { JobId, PeerId, QueuePlace, Requirements, Turn, UnitId } from '../messages/messages.ts'

/** Identifies one attempt at running a job. */
export interface Attempt {
  requester: PeerId
  job: JobId
  attempt: number
}

/**
 * Who introduced a requester, that is, lent it its own priority at this provider, and the credit granted, in ms of the
 * reference GPU.
 */
export interface Introducer {
  by: PeerId
  unitMs: number
}

/** A queued job, with its latest attempt. */
export interface Waiting extends Attempt {
  readonly needs: Requirements
  /** The requester's IP network. Empty if unknown. */
  readonly origin: string
  /** The introduction that it presented, with its expiry (wall clock). */
  readonly introduced?: Introducer & { untilAt: number }
  /** When the requester first and last asked for units (monotonic clock). */
  readonly sinceMono: number
  readonly askedMono: number
  /** Set if the requester is willing to wait. Otherwise the job is never queued. */
  readonly waits?: true
  /** The queue position that was last sent to the requester. */
  readonly told?: QueuePlace
  readonly turn?: Turn
  /** The part of `turn.inUse` that other providers have leased. */
  readonly heldElsewhere?: number
  /** When the end of its user's lease last restarted its age. */
  readonly restartedMono?: number
  /** How long the lease that ended then had lasted, unless it was a map's. */
  readonly ranMs?: number | undefined
}

/** Units reserved for the requester at the front of the queue. */
export interface Reservation extends Attempt {
  readonly units: readonly UnitId[]
  readonly untilMono: number
  readonly needs: Requirements
  /** Whether it was granted from the strangers' share, ahead of peers with a credit allowance. */
  readonly isShare: boolean
  /** Set if the requester owes its priority to an introduction. */
  readonly introduced?: Introducer | undefined
  /** The requester now has a hold, which cannot be preempted until the reservation expires. */
  readonly isClaimed: boolean
  /** Set if the owner took these units back: whether guests are still stopping, or her job was sent Free. */
  readonly reclaim?: 'stopping' | 'called'
}

/**
 * The share of capacity set aside for strangers. Durations are in unit-milliseconds: two units for an hour count as two
 * hours.
 */
export interface Share {
  /** The balance at `mono`, before charging `runs`. Negative if strangers have overdrawn their share. */
  readonly savedMs: number
  readonly mono: number
  /** The active runs on this share, with their expected usage. */
  readonly runs: Readonly<Record<LeaseKey, number>>
}

export interface WaitQueue {
  readonly waiting: readonly Waiting[]
  /** The large jobs that have asked to keep units free. A gang stays here while it has a bid, unlike in `waiting`. */
  readonly claims: readonly Waiting[]
  readonly reservations: readonly Reservation[]
  /** A random salt for the lottery among strangers, so that nobody can generate a peer id that always wins. */
  readonly draw: string
  readonly share: Share
  /** Whether the timer that sends requesters their new queue positions is running. */
  readonly isUpdateDue?: boolean
}
