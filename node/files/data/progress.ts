/** A member's download progress for a dataset. Members report it themselves, and the requester cannot verify it. */
import * as z from 'zod'
import { DATASET_PATTERN, MAX_DATASETS } from '../../../protocol/messages/shape.ts'
import type { LogEvent } from '../../core/events/events.ts'

/** `coming`: still downloading. `stopped`: the lease ended before the dataset was complete. */
export const SetState = { coming: 'coming', complete: 'complete', failed: 'failed', stopped: 'stopped' } as const
export type SetState = (typeof SetState)[keyof typeof SetState]

const BYTES = z.int().min(0)
export const SetProgressSchema = z.object({
  name: z.string().regex(DATASET_PATTERN),
  sizeBytes: BYTES,
  /** Verified and on the member's disk. */
  haveBytes: BYTES,
  /** Part of `haveBytes` that earlier jobs had left in the member's cache. */
  cachedBytes: BYTES,
  /** Received over the network for this dataset, including corrupt and duplicate bytes. */
  fetchedBytes: BYTES,
  /** Part of `fetchedBytes` that came from other members and not from the requester. */
  fromMembersBytes: BYTES,
  state: z.enum(SetState)
})
export type SetProgress = z.infer<typeof SetProgressSchema>

/** Events that carry a full `SetProgress`, and the state that each implies. */
const STATE_OF_EVENT: Readonly<Record<string, SetState>> = {
  'data:complete': SetState.complete,
  'data:failed': SetState.failed,
  'data:stopped': SetState.stopped
}

/** Parses a member's progress report, dropping invalid entries. */
export function parseSetProgress(value: unknown): SetProgress[] {
  const entries = Array.isArray(value) ? value.slice(0, MAX_DATASETS) : []
  return entries.flatMap((each) => SetProgressSchema.safeParse(each).data ?? [])
}

/** Reconstructs the final progress of an attempt's datasets from the event log. */
export function progressIn(events: readonly LogEvent[], attempt: number): SetProgress[] {
  const sets = new Map<string, SetProgress>()
  for (const event of events) {
    const state = STATE_OF_EVENT[event.event]
    if (state === undefined || event.attempt !== attempt) continue
    const [set] = parseSetProgress([{ ...event, state }])
    if (set !== undefined) sets.set(set.name, set)
  }
  return [...sets.values()]
}
