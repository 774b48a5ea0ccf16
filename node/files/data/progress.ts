/**
 * How much of a data set a member has. Each member counts for itself and tells its requester, which has to take its
 * word.
 */
import * as z from 'zod'
import { DATASET_PATTERN, MAX_DATASETS } from '../../../protocol/messages/shape.ts'
import type { LogEvent } from '../../core/events/events.ts'

/** `stopped`: the lease ended before the set was complete. */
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
  /** Received over the network for this set, including wrong bytes and bytes that came twice. */
  fetchedBytes: BYTES,
  /** Part of `fetchedBytes` that came from other members and not from the requester. */
  fromMembersBytes: BYTES,
  state: z.enum(SetState)
})
export type SetProgress = z.infer<typeof SetProgressSchema>

/** Events that carry a whole `SetProgress`, and the state that each stands for. */
const STATE_OF_EVENT: Readonly<Record<string, SetState>> = {
  'data:complete': SetState.complete,
  'data:failed': SetState.failed,
  'data:stopped': SetState.stopped
}

/** The valid entries of what a member sent. */
export function checkProgress(value: unknown): SetProgress[] {
  const given = Array.isArray(value) ? value.slice(0, MAX_DATASETS) : []
  return given.flatMap((each) => SetProgressSchema.safeParse(each).data ?? [])
}

/** How much of its sets an attempt had when it ended, from the events that recorded it. */
export function progressIn(events: readonly LogEvent[], attempt: number): SetProgress[] {
  const sets = new Map<string, SetProgress>()
  for (const event of events) {
    const state = STATE_OF_EVENT[event.event]
    if (state === undefined || event.attempt !== attempt) continue
    const [set] = checkProgress([{ ...event, state }])
    if (set !== undefined) sets.set(set.name, set)
  }
  return [...sets.values()]
}
