/** Says which node manages a row's work, for the terminal and the dashboard. */
import type { DeputyView } from '../../deputies/own/schema.ts'
import { plain } from './text.ts'
import { ago, roughlyAgo } from './units.ts'

export interface DeputyMark {
  /** Set for the work of the user's deputy. `seenAt` is set if its host is silent, and the row is that old. */
  deputy?: { host: string; seenAt?: number }
}

export type DeputyStatus = Pick<DeputyView, 'host' | 'state' | 'why' | 'seenAt' | 'warnings'>

/** If not, the report is old, and the deputy cannot be asked. */
export function isReachable({ state }: DeputyStatus): boolean {
  return state === 'running' || state === 'idle'
}

export function markOf(deputy: DeputyStatus): DeputyMark {
  return { deputy: { host: deputy.host.name, ...(!isReachable(deputy) && { seenAt: deputy.seenAt }) } }
}

/** `gpubox, the host of your deputy, does not respond` */
export function hostProblem({ host, state, why = '' }: DeputyStatus): string {
  return plain(`${host.name}, the host of your deputy, ${state === 'refused' ? why : 'does not respond'}`)
}

/** The warnings that follow a list with the deputy's rows. */
export function listNotes(deputy: DeputyStatus, isComplete: boolean): string[] {
  return [
    ...(isReachable(deputy) ? [] : [`${hostProblem(deputy)}; its rows are from ${ago(deputy.seenAt, Date.now())}`]),
    ...(isComplete ? [] : [`rows of your deputy on ${plain(deputy.host.name)} may be missing`]),
    ...deputy.warnings.map((warning) => plain(warning))
  ]
}

/** `here`, `gpubox` or `gpubox (8 h ago)` */
export function placeText({ deputy }: DeputyMark): string {
  if (deputy === undefined) return 'here'
  return `${plain(deputy.host)}${deputy.seenAt === undefined ? '' : ` (${roughlyAgo(deputy.seenAt, Date.now())})`}`
}

/** A WHERE table column, or none for a user without a deputy. */
export function placeColumn(hasDeputy: boolean): Array<{ head: string; cell: (row: object) => string }> {
  return hasDeputy ? [{ head: 'WHERE', cell: placeText }] : []
}
