/** What the user must hear about her deputy before results are gone, and afterwards. */
import { DAY_MS } from '../../core/text/duration.ts'
import type { DeputyReport, Uncollected } from '../report.ts'
import type { Host, LostWork } from './schema.ts'

const WARN_BEFORE_MS = 7 * DAY_MS
const MAX_NAMED = 3
export const COLLECT: Readonly<Record<Uncollected['kind'], string>> = {
  job: 'swarm job result',
  map: 'swarm map show',
  study: 'swarm tune show',
  pipeline: 'swarm pipeline show'
}

export function expiryWarnings(host: Host, report: DeputyReport | undefined, now: number): string[] {
  const results = (report?.uncollected ?? []).toSorted((a, b) => a.deletesAt - b.deletesAt)
  const deleted = results.filter(({ deletesAt }) => deletesAt <= now)
  const due = results.filter(({ deletesAt }) => deletesAt > now && deletesAt <= now + WARN_BEFORE_MS)
  const warnings: string[] = []
  if (deleted.length > 0) warnings.push(`${host.name} no longer keeps the uncollected results of ${namesOf(deleted)}`)
  const [next] = due
  if (next !== undefined) {
    const days = Math.floor((next.deletesAt - now) / DAY_MS)
    const when = days === 0 ? 'within a day' : `in ${days} ${days === 1 ? 'day' : 'days'}`
    warnings.push(
      `${host.name} deletes the results of ${namesOf(due)}, the first ${when}; download it: ${COLLECT[next.kind]} ${next.id}`
    )
  }
  return warnings
}

/** The work that is lost if the deputy is deleted after this report. */
export function lostWork(report: DeputyReport | undefined): LostWork[] {
  return [
    ...(report?.unfinished ?? []).map((work) => ({ ...work, hasEnded: false })),
    ...(report?.uncollected ?? []).map(({ kind, id, name }) => ({ kind, id, name, hasEnded: true }))
  ]
}

/** Undefined if the deputy had nothing to lose. */
export function lossWarning(host: Host, report: DeputyReport | undefined, hasNewerWork: boolean): string | undefined {
  const uncollected = report?.uncollected ?? []
  const lost = [
    ...(report?.isBusy === true ? ['its unfinished work'] : []),
    ...(hasNewerWork ? ['any work since its last report'] : []),
    ...(uncollected.length > 0 ? [`the results of ${namesOf(uncollected)}`] : [])
  ]
  if (lost.length === 0) return undefined
  return `your deputy on ${host.name} was deleted, with ${lost.join(' and ')}; submit again what \`swarm deputy\` lists, and clear this warning: swarm deputy use ${host.name}`
}

function namesOf(results: readonly Uncollected[]): string {
  const names = results.slice(0, MAX_NAMED).map(({ name, id }) => name || id)
  return names.join(', ') + (results.length > MAX_NAMED ? ` and ${results.length - MAX_NAMED} more` : '')
}
