/** Builds the list row of each kind of workload, and matches rows against filters. */
import type * as z from 'zod'
import { omitUndefined } from '../../core/given.ts'
import { type Cost, costField } from '../../jobs/costs/job-cost.ts'
import type { ParentTotal } from '../../jobs/history/parent-index.ts'
import type { JobQuery } from '../../jobs/job.ts'
import { unexpectedReason } from '../base/stop-reason.ts'
import type { MapView } from '../maps/setup.ts'
import type { StepsView } from '../pipelines/setup.ts'
import type { ServiceView } from '../serving/setup.ts'
import type { StudyView } from '../studies/view.ts'
import type { WorkloadRowSchema } from './schema.ts'

export type WorkloadRow = z.infer<typeof WorkloadRowSchema>

/** For each workload state, the job state filters that match it. */
const FILTERS_BY_STATE: Readonly<Record<string, readonly string[]>> = {
  starting: ['active', 'running'],
  ready: ['active', 'running'],
  running: ['active', 'running'],
  idle: ['active'],
  completed: ['ended', 'succeeded'],
  failed: ['ended', 'failed'],
  stopped: ['ended', 'stopped'],
  resting: ['ended', 'stopped'],
  interrupted: ['ended', 'stopped'],
  removed: ['ended']
}

/**
 * The state filters that apply to workloads. Others, such as `waiting` and `out-of-memory`, apply only to single jobs.
 */
export const WORKLOAD_STATES: ReadonlySet<string> = new Set(Object.values(FILTERS_BY_STATE).flat())

export function serviceRow(view: ServiceView): WorkloadRow {
  const { state, note, replicas, wanted, overBudget = 0, command = [] } = view
  const ready = replicas.filter((replica) => replica.state === 'ready')
  return {
    ...commonFields(view),
    kind: 'service',
    state,
    note,
    progress: { done: ready.length, failed: 0, total: wanted + overBudget },
    command,
    providers: distinct(replicas.flatMap(({ providers }) => providers))
  }
}

export function mapRow(view: MapView): WorkloadRow {
  const { state, note, done, failed, pieces, workers, command = [] } = view
  return {
    ...commonFields(view),
    kind: 'map',
    state,
    note: note || unexpectedReason(view),
    progress: { done, failed, total: pieces },
    command,
    providers: state === 'running' ? distinct(workers.map(({ provider }) => provider)) : []
  }
}

export function studyRow(view: StudyView): WorkloadRow {
  const { state, note, trials, wanted, command = [] } = view
  // A pruned trial counts as done. One that was stopped along with its study does not.
  const done = trials.filter(
    ({ phase, rungs }) =>
      phase === 'completed' ||
      (phase === 'stopped' && (state === 'completed' || rungs.some(({ verdict }) => verdict === 'stop')))
  )
  const running = trials.filter(({ phase }) => phase === 'running')
  return {
    ...commonFields(view),
    kind: 'study',
    state,
    note: unexpectedReason(view) || note,
    progress: { done: done.length, failed: trials.filter(({ phase }) => phase === 'failed').length, total: wanted },
    command,
    providers: distinct(running.flatMap(({ providers }) => providers.slice(-1)))
  }
}

export function pipelineRow(view: StepsView): WorkloadRow {
  const { state, note, steps } = view
  const inPhase = (phase: string): StepsView['steps'] => steps.filter((step) => step.phase === phase)
  const stepWithReason = [...inPhase('failed'), ...inPhase('running')].find(({ reason }) => reason !== '')
  return {
    ...commonFields(view),
    kind: 'pipeline',
    state,
    note: note ?? (stepWithReason === undefined ? '' : `${stepWithReason.name}: ${stepWithReason.reason}`),
    progress: { done: inPhase('done').length, failed: inPhase('failed').length, total: steps.length },
    command: [],
    steps: steps.map(({ name }) => name),
    providers: distinct(inPhase('running').map(({ provider = '' }) => provider))
  }
}

/** The row of a removed workload, whose jobs are still in the history. */
export function removedRow({ kind, name, command, lastJobAt }: ParentTotal): WorkloadRow {
  return {
    kind,
    name,
    // Stopping a service removes it.
    state: kind === 'service' ? 'stopped' : 'removed',
    note: '',
    command: kind === 'service' || kind === 'study' ? command : [],
    providers: [],
    submittedAt: lastJobAt
  }
}

/**
 * Merges the history's total into a row, using the larger cost per currency. The workload's own cost lacks the jobs of
 * an earlier workload with the same name, and the total lacks jobs that the history has dropped.
 */
export function withTotal(row: WorkloadRow, { lastJobAt, cost }: ParentTotal): WorkloadRow {
  const byCurrency = Map.groupBy([...(row.cost ?? []), ...cost], ({ currency }) => currency)
  const larger = (workloadCost: Cost, historyCost: Cost): Cost =>
    historyCost.spentMicro > workloadCost.spentMicro ? { ...workloadCost, ...historyCost } : workloadCost
  return { ...row, lastJobAt, ...costField([...byCurrency.values()].map((costs) => costs.reduce(larger))) }
}

function commonFields({
  name,
  openedAt,
  endedAt,
  cost
}: Pick<MapView, 'name' | 'openedAt' | 'endedAt' | 'cost'>): Pick<WorkloadRow, 'name' | 'submittedAt'> {
  return { name, submittedAt: openedAt, ...omitUndefined({ endedAt, cost }) }
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => name !== '')
}

/** Whether a workload itself matches a query. It passes `sinceAt` if it is active, or was active after that time. */
export function rowMatches(row: WorkloadRow, query: JobQuery): boolean {
  const { states, sinceAt = 0, id } = query
  return (
    id === undefined &&
    (isActive(row) || Math.max(row.submittedAt, row.lastJobAt ?? 0, row.endedAt ?? 0) >= sinceAt) &&
    (states === undefined || filterStates(row).some((state) => states.includes(state))) &&
    matchesNameAndText(row, query)
  )
}

export function matchesNameAndText(row: WorkloadRow, { name, text = '' }: JobQuery): boolean {
  const searched = [row.name, row.command.join(' '), ...(row.steps ?? [])].join('\n')
  return (name === undefined || row.name === name) && searched.toLowerCase().includes(text.toLowerCase())
}

/** A map ends as `completed` even if pieces have failed, and then its results are incomplete. */
export function hasFailed({ kind, state, progress }: WorkloadRow): boolean {
  return (
    state === 'failed' ||
    state === 'damaged' ||
    (kind === 'map' && state === 'completed' && (progress?.failed ?? 0) > 0)
  )
}

export function isActive(row: WorkloadRow): boolean {
  return filterStates(row).includes('active')
}

function filterStates(row: WorkloadRow): readonly string[] {
  const states = FILTERS_BY_STATE[hasFailed(row) ? 'failed' : row.state] ?? []
  return (row.progress?.failed ?? 0) > 0 ? [...states, 'failed'] : states
}
