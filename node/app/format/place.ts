/** Says which node manages a row's work, for the terminal and the dashboard. */
import { plain } from './text.ts'
import { ago } from './units.ts'

export interface DeputyMark {
  /** Set for the work of the user's deputy. `seenAt` is set if its host is silent, and the row is that old. */
  deputy?: { host: string; seenAt?: number }
}

/** `here`, `gpubox` or `gpubox (8 h ago)` */
export function placeText({ deputy }: DeputyMark): string {
  if (deputy === undefined) return 'here'
  return `${plain(deputy.host)}${deputy.seenAt === undefined ? '' : ` (${ago(deputy.seenAt, Date.now())})`}`
}

/** A WHERE table column, or none for a user without a deputy. */
export function placeColumn(hasDeputy: boolean): Array<{ head: string; cell: (row: object) => string }> {
  return hasDeputy ? [{ head: 'WHERE', cell: placeText }] : []
}
