/** What a terminal shows of a plan without `--verbose`, and which plans are worth a question. */
import type { PlannedRange } from '../../../../../protocol/requester/payment/prices.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import { someNames } from '../../../../core/text/some-names.ts'
import { isTrusted } from '../../../format/relation.ts'
import { sandboxText } from '../../../format/sandbox.ts'
import { plain } from '../../../format/text.ts'
import { listed } from '../../../format/units.ts'
import { planNotes, type PlanRow, timeLine, withRelation } from '../../../job-text/plan.ts'

const MAX_NAMES = 3

/**
 * Whether the plan is free, and keeps the job among the user's own machines, her friends and her private network. Every
 * row counts, because any of them can replace a provider that declines.
 */
function isFreeAndTrusted(rows: readonly PlanRow[]): boolean {
  return rows.length > 0 && rows.every((row) => isFree(row) && isTrusted(row))
}

/**
 * Whether a job may start with this plan without a question. Autoscaling adds providers without another plan.
 * @param accepted the rows whose sandbox the user has accepted before
 */
export function isHarmless(planned: LogEvent, accepted: readonly PlanRow[] = []): boolean {
  const rows = (planned['plan'] ?? []) as PlanRow[]
  const { highestCost = [] } = (planned['range'] ?? {}) as Partial<PlannedRange>
  return (
    isFreeAndTrusted(rows) && !hasWeakSandbox(rows.filter((row) => !accepted.includes(row))) && highestCost.length === 0
  )
}

/** Whether the job would run in a weaker sandbox on somebody else's machine, or without its mounts, which the plan warns about. */
function hasWeakSandbox(rows: readonly PlanRow[]): boolean {
  return rows.some(
    (row) =>
      row.role !== 'reserve' && (lacksMounts(row) || (row.relation !== 'mine' && sandboxText(row.versions) !== ''))
  )
}

export function lacksMounts({ lacksPaths, lacksSharing }: PlanRow): boolean {
  return lacksPaths === true || lacksSharing === true
}

export function isFree({ priceMicroPerGpuHour, payment }: PlanRow): boolean {
  return priceMicroPerGpuHour === 0 && payment === undefined
}

/** The plan's costs and warnings. Before a question, also its providers and its expected time. */
export function briefPlanLines(
  planned: LogEvent,
  { isElastic, isPerNode, asks }: { isElastic: boolean; isPerNode?: boolean; asks: boolean }
): string[] {
  const rows = (planned['plan'] ?? []) as PlanRow[]
  const notes = planNotes(planned, rows.map(withoutStatistics), isElastic, isPerNode)
  if (!asks || isHarmless(planned)) return notes
  const chosen = rows.filter(({ role }) => role === 'member')
  const showsPaths = planned['inPlace'] === true && !rows.every(isTrusted)
  return [
    `plan: run on ${listed(chosen.map(providerText))}`,
    ...replacementLines(rows),
    ...(showsPaths ? ['strangers see the paths of your project and your home; --no-in-place hides them'] : []),
    ...notes,
    timeLine(rows)
  ]
}

/** Measured links and the size of the default cache change nothing that the program does. */
function withoutStatistics({ link: _, volumes = [], ...row }: PlanRow): PlanRow {
  return { ...row, volumes: volumes.filter(({ isDefault }) => !isDefault) }
}

/** `friend anna (2 × A100)` */
function providerText(row: PlanRow): string {
  const { name, units, model } = row
  const provider = withRelation(plain(name), row)
  if (units.every((unit) => unit.startsWith('cpu:'))) return provider
  return `${provider} (${units.length === 1 ? '' : `${units.length} × `}${plain(model).toUpperCase()})`
}

/** Explains the question about a plan whose chosen providers would need none. */
function replacementLines(rows: readonly PlanRow[]): string[] {
  if (!isFreeAndTrusted(rows.filter(({ role }) => role === 'member'))) return []
  const names = rows
    .filter((row) => !isFreeAndTrusted([row]))
    .map((row) => `${withRelation(plain(row.name), row)}${isFree(row) ? '' : ' (not free)'}`)
  return names.length === 0 ? [] : [`if a provider declines, the job may go to ${someNames(names, MAX_NAMES)}`]
}
