/** What each kind of workload shows in its row, and which filters the row passes. */
import type * as z from 'zod'
import { given } from '../../core/given.ts'
import { type Cost, costField } from '../../jobs/costs/job-cost.ts'
import type { ParentTotal } from '../../jobs/history/parent-index.ts'
import type { JobQuery } from '../../jobs/job.ts'
import type { MapView } from '../maps/setup.ts'
import type { StepsView } from '../pipelines/setup.ts'
import type { ServiceView } from '../serving/setup.ts'
import type { StudyView } from '../studies/view.ts'
import type { WorkloadRowSchema } from './schema.ts'

export type WorkloadRow = z.infer<typeof WorkloadRowSchema>

/** The job states under which a filter finds a workload in each of its own states. */
const FILTERED_AS: Readonly<Record<string, readonly string[]>> = {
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

/** Other states, such as `waiting` and `out-of-memory`, are those of single jobs. */
export const WORKLOAD_STATES: ReadonlySet<string> = new Set(Object.values(FILTERED_AS).flat())

export function serviceRow(view: ServiceView): WorkloadRow {
  const { state, note, replicas, wanted, overBudget = 0, command = [] } = view
  const ready = replicas.filter((replica) => replica.state === 'ready')
  return {
    ...shared(view),
    kind: 'service',
    state,
    note,
    progress: { done: ready.length, failed: 0, total: wanted + overBudget },
    command,
    providers: distinct(replicas.flatMap(({ providers }) => providers))
  }
}

export function mapRow(view: MapView): WorkloadRow {
  const { state, note, reason, done, failed, pieces, workers, command = [] } = view
  return {
    ...shared(view),
    kind: 'map',
    state,
    note: note || reason,
    progress: { done, failed, total: pieces },
    command,
    providers: state === 'running' ? distinct(workers.map(({ provider }) => provider)) : []
  }
}

export function studyRow(view: StudyView): WorkloadRow {
  const { state, note, reason, trials, wanted, command = [] } = view
  // A trial that was pruned has done its part. One that was stopped with its study has not.
  const done = trials.filter(
    ({ phase, rungs }) =>
      phase === 'completed' ||
      (phase === 'stopped' && (state === 'completed' || rungs.some(({ verdict }) => verdict === 'stop')))
  )
  const running = trials.filter(({ phase }) => phase === 'running')
  return {
    ...shared(view),
    kind: 'study',
    state,
    note: reason || note,
    progress: { done: done.length, failed: trials.filter(({ phase }) => phase === 'failed').length, total: wanted },
    command,
    providers: distinct(running.flatMap(({ providers }) => providers.slice(-1)))
  }
}

export function pipelineRow(view: StepsView): WorkloadRow {
  const { state, note, steps } = view
  const inPhase = (phase: string): StepsView['steps'] => steps.filter((step) => step.phase === phase)
  const telling = [...inPhase('failed'), ...inPhase('running')].find(({ reason }) => reason !== '')
  return {
    ...shared(view),
    kind: 'pipeline',
    state,
    note: note ?? (telling === undefined ? '' : `${telling.name}: ${telling.reason}`),
    progress: { done: inPhase('done').length, failed: inPhase('failed').length, total: steps.length },
    command: [],
    steps: steps.map(({ name }) => name),
    providers: distinct(inPhase('running').map(({ provider = '' }) => provider))
  }
}

/** The row of a workload of which only the jobs are left. */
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

/** Its own cost lacks the jobs of an earlier workload of its name, and the total those that the history has dropped. */
export function withTotal(row: WorkloadRow, { lastJobAt, cost }: ParentTotal): WorkloadRow {
  const byCurrency = Map.groupBy([...(row.cost ?? []), ...cost], ({ currency }) => currency)
  const larger = (own: Cost, all: Cost): Cost => (all.spentMicro > own.spentMicro ? { ...own, ...all } : own)
  return { ...row, lastJobAt, ...costField([...byCurrency.values()].map((costs) => costs.reduce(larger))) }
}

function shared({
  name,
  openedAt,
  endedAt,
  cost
}: Pick<MapView, 'name' | 'openedAt' | 'endedAt' | 'cost'>): Pick<WorkloadRow, 'name' | 'submittedAt'> {
  return { name, submittedAt: openedAt, ...given({ endedAt, cost }) }
}

function distinct(names: readonly string[]): string[] {
  return [...new Set(names)].filter((name) => name !== '')
}

/** Whether a workload itself fits a query. It is recent if it is active, or has been since then. */
export function rowMatches(row: WorkloadRow, query: JobQuery): boolean {
  const { states, sinceAt = 0, id } = query
  return (
    id === undefined &&
    (isActive(row) || Math.max(row.submittedAt, row.lastJobAt ?? 0, row.endedAt ?? 0) >= sinceAt) &&
    (states === undefined || filterStates(row).some((state) => states.includes(state))) &&
    matchesWords(row, query)
  )
}

export function matchesWords(row: WorkloadRow, { name, text = '' }: JobQuery): boolean {
  const searched = [row.name, row.command.join(' '), ...(row.steps ?? [])].join('\n')
  return (name === undefined || row.name === name) && searched.toLowerCase().includes(text.toLowerCase())
}

/** A map ends as `completed` even if pieces have failed, and then its results are incomplete. */
export function hasFailed({ kind, state, progress }: WorkloadRow): boolean {
  return state === 'failed' || (kind === 'map' && state === 'completed' && (progress?.failed ?? 0) > 0)
}

export function isActive(row: WorkloadRow): boolean {
  return filterStates(row).includes('active')
}

function filterStates(row: WorkloadRow): readonly string[] {
  const states = FILTERED_AS[hasFailed(row) ? 'failed' : row.state] ?? []
  return (row.progress?.failed ?? 0) > 0 ? [...states, 'failed'] : states
}
