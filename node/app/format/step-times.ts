/** Compute time versus communication time for each member of a training run, for the CLI and the dashboard. */
import { slowStepsWarning } from '../../core/usage/slow-network.ts'
import type { StepPeriod } from '../../core/usage/step-times.ts'
import type { MemberUsage } from '../../core/usage/view.ts'

type Members = ReadonlyArray<{ peer: string; name: string }>

/** Times and bytes are means per step. */
export interface StepRow extends StepPeriod {
  name: string
  waitPct: number
}

export const STEP_ROWS_NOTE = 'Means per step. Communication includes waiting for slower providers.'

/** A row for each member that has finished a step. */
export function stepRows(members: Members, usage: readonly MemberUsage[] = []): StepRow[] {
  return members.flatMap(({ peer, name }) => {
    const total = usage.find((each) => each.peer === peer)?.stepTimes?.total
    if (total === undefined || total.steps === 0) return []
    const { steps, computeMs, waitMs, sentBytes } = total
    const waitPct = Math.round((100 * waitMs) / (computeMs + waitMs || 1))
    return { name, steps, computeMs: computeMs / steps, waitMs: waitMs / steps, sentBytes: sentBytes / steps, waitPct }
  })
}

export function networkWarning(members: Members, usage: readonly MemberUsage[] = []): string | undefined {
  const all = usage.flatMap(({ stepTimes }) => stepTimes ?? [])
  return all.length === members.length ? slowStepsWarning(all, members.length) : undefined
}
