/** Refusals and notices of a provider that is available only on a schedule or for a limited time. */
import { DEFAULT_TERM_MS, MAX_BUSY_MS } from '../limits.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import { type Heartbeat, type Refusal, RefusalCode, type Requirements } from '../messages/messages.ts'
import type { RefusalReason } from '../messages/make.ts'

const MINUTE_MS = 60_000

/** The minimum time left for accepting a job with no declared duration. Most are far shorter than `DEFAULT_TERM_MS`. */
const MIN_LEFT_MS = 60 * MINUTE_MS

/** Whether the job's term fits into `leftMs`. A job with no declared duration is stopped when that time runs out. */
export function fitsIn({ termMs }: Pick<Requirements, 'termMs'>, leftMs: number): boolean {
  return termMs <= leftMs || (termMs === DEFAULT_TERM_MS && leftMs >= MIN_LEFT_MS)
}

/** With less time left, a job would have to migrate before doing useful work. */
const MIN_USEFUL_RUN_MS = 10 * MINUTE_MS

/** A node that is due to exit accepts a job that can finish before then, or that can resume elsewhere. */
function canFinishOrMigrate(needs: Requirements, leftMs: number): boolean {
  if (needs.minNodes > 0 && leftMs >= MIN_USEFUL_RUN_MS) return true
  return fitsIn(needs, leftMs) && Math.min(needs.durationMs, needs.termMs) <= leftMs
}

/** Refuses a lease that would outlast the machine's availability. Durations use the format of `--max-time`. */
export function hoursProblem(
  { leasesEndAt = Infinity, exitsAt, pool }: ProviderSettings,
  needs: Requirements,
  wallMs: number
): RefusalReason | undefined {
  const leftMs = Math.min(leasesEndAt - wallMs, pool?.maxTimeMs ?? Infinity)
  if (((exitsAt ?? pool?.maxTimeMs) === undefined ? fitsIn : canFinishOrMigrate)(needs, leftMs)) return undefined
  const asked = `${Math.ceil(needs.termMs / MINUTE_MS)}m`
  const have = `${Math.max(0, Math.floor(leftMs / MINUTE_MS))}m`
  return { code: RefusalCode.term, field: 'termMs', asked, have }
}

/** The refusal's fields for a job that fits one of the coming windows. Undefined if it fits none. */
export function closureFor(
  settings: ProviderSettings,
  needs: Requirements,
  wallMs: number
): Pick<Refusal, 'closure' | 'retryAfterMs'> | undefined {
  const { windows = [], closedBy, offeredAgainAt } = settings
  const fitting = windows.find(({ opensAt, endsAt = Infinity }) => {
    // No job starts in a window's first instant.
    const startsAt = Math.max(opensAt, wallMs) + MAX_BUSY_MS
    return hoursProblem({ ...settings, leasesEndAt: endsAt }, needs, startsAt) === undefined
  })
  if (fitting === undefined) return undefined
  const isPaused = closedBy === 'pause'
  const hasEnd = !isPaused || offeredAgainAt !== undefined
  return { closure: { isPaused, ...(hasEnd && { opensAt: fitting.opensAt }) }, retryAfterMs: MAX_BUSY_MS }
}

/** Tells the requester how soon its job should migrate, so that a service can start a replacement replica first. */
export function leavingField(
  { leaving = false, leasesEndAt }: ProviderSettings,
  wallMs: number
): Pick<Heartbeat, 'leavingMs'> {
  if (leaving) return { leavingMs: 0 }
  const leftMs = (leasesEndAt ?? Infinity) - wallMs
  return leftMs > MIN_LEFT_MS ? {} : { leavingMs: Math.max(0, leftMs) }
}

/** The text of a refusal, with the time at which the provider is available again. */
export function closedText(settings: ProviderSettings | undefined): string {
  const againAt = settings?.offeredAgainAt
  return `offers nothing ${againAt === undefined ? 'now' : `until ${minuteText(againAt)}`}`
}

/** The note in the provider's advert that shows users until when jobs may run here. */
export function hoursNote({ leasesEndAt }: ProviderSettings): Record<string, string> {
  return leasesEndAt === undefined ? {} : { until: minuteText(leasesEndAt) }
}

/** Formats a timestamp to the minute, such as `2026-12-21T22:00Z`. */
function minuteText(at: number): string {
  // oxlint-disable-next-line no-restricted-globals -- It writes the moment that it is given, and reads no clock.
  return new Date(at).toISOString().replace(/:\d\d\.\d+Z$/, 'Z')
}
