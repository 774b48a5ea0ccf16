/**
 * What a job's training processes report if they synchronize through Swarm, as requested by `needs.sync` (README,
 * section 9.6).
 */
import type { LeaseRef, PeerId } from './common.ts'

export const MAX_SYNC_NOTES = 24
export const MAX_SYNC_NOTE_CHARS = 1000

/**
 * One event from this member's program. `replacement` is 0 for the rank's original member, and `left` is the number of
 * remaining members.
 */
export type SyncEvent =
  | { event: 'started' | 'saved' }
  | { event: 'lost'; rank: number; replacement: number; left: number }
  | { event: 'note'; text: string }

/** All events so far, of one member or of a whole attempt. It only grows, so messages may be lost or reordered. */
export interface SyncState {
  started: boolean
  /** Untrusted lines for the job's summary. */
  notes: string[]
  /** The members that the program has excluded. `left` is how many remained in its partition. */
  lost: PeerId[]
  left: number
  /** The member that saved the final weights in place of rank 0, or empty. */
  savedBy: PeerId
}

/** From a member to the lead and the requester, on each change and every few seconds. */
export interface SyncStatus extends LeaseRef {
  type: 'syncStatus'
  sync: SyncState
  /** Acknowledges this revision of the Commit. */
  revision: number
}

export const NO_SYNC: Readonly<SyncState> = Object.freeze({ started: false, notes: [], lost: [], left: 0, savedBy: '' })

export function mergeSync(current: SyncState, update: SyncState): SyncState {
  const notes = update.notes.map((note) => note.slice(0, MAX_SYNC_NOTE_CHARS).toWellFormed())
  const { lost, left } = update.lost.length > current.lost.length ? update : current
  return {
    started: current.started || update.started,
    notes: [...new Set([...current.notes, ...notes])].slice(0, MAX_SYNC_NOTES),
    lost,
    left,
    savedBy: current.savedBy || update.savedBy
  }
}
