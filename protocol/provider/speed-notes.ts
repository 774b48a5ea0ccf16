/** Requesters' signed measurements of this provider's speed, which it attaches to its bids. */
import type { LeaseEndAck, PeerId, Signed, SpeedNote } from '../messages/messages.ts'
import { MAX_SPEED_NOTES } from '../messages/shape.ts'
import type { Transition } from './transition.ts'

/** Only the newest notes are kept. */
const MAX_KEPT = 64

/** Stores the notes that other peers wrote about this provider. */
export function recordSpeedNotes(transition: Transition, notes: ReadonlyArray<Signed<SpeedNote>>): void {
  const { self } = transition.options
  const byOthers = notes.filter(({ from, body }) => body.provider === self && from !== self)
  transition.updateLive({ speeds: mergeSpeedNotes(transition.state.live.speeds, byOthers) })
}

/** Extracts the speed note from a countersigned receipt, if both have the same signer. */
export function extractSpeedNote({ body, from }: Signed<LeaseEndAck>): Array<Signed<SpeedNote>> {
  const { speed } = body.signature?.body ?? {}
  return speed?.from === from ? [speed] : []
}

/** The newest note of each requester for each program and GPU. */
export function mergeSpeedNotes(
  existing: ReadonlyArray<Signed<SpeedNote>>,
  added: ReadonlyArray<Signed<SpeedNote>>
): Array<Signed<SpeedNote>> {
  const newestFirst = [...added, ...existing].toSorted((a, b) => b.issuedAt - a.issuedAt)
  const byKey = new Map<string, Signed<SpeedNote>>()
  for (const note of newestFirst) {
    const { family, gpu, gpus } = note.body
    const key = `${note.from}/${gpu}/${gpus}/${family}`
    if (!byKey.has(key)) byKey.set(key, note)
  }
  return [...byKey.values()].slice(0, MAX_KEPT)
}

/** Selects notes for a bid, those about the same program (`family`) first. Omits the requester's own notes. */
export function notesFor(
  notes: ReadonlyArray<Signed<SpeedNote>>,
  requester: PeerId,
  family: string | undefined
): Array<Signed<SpeedNote>> {
  // Without a family, the requester compares no speeds.
  if (family === undefined || family === '') return []
  const others = notes.filter(({ from }) => from !== requester)
  const isSameFamily = ({ body }: Signed<SpeedNote>): boolean => body.family === family
  return [...others.filter(isSameFamily), ...others.filter((note) => !isSameFamily(note))].slice(0, MAX_SPEED_NOTES)
}
