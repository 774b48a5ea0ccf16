/**
 * An in-memory index of the history by workload, so that listing a workload or summing its cost reads no other jobs.
 */
import { type Cost, sumCosts } from '../costs/job-cost.ts'
import type { JobQuery, ListedJob } from '../job.ts'
import { matchesParent, type Parent, parentKey } from '../parent.ts'
import { factsOf, type JobFacts, matchesFacts, newestFirst, type Position } from './query.ts'

/** The group key of jobs that belong to no workload. */
export const NO_PARENT = ''

/** The totals of a workload's jobs. */
export interface ParentTotal extends Parent {
  lastJobAt: number
  /** The command of its last job. */
  command: string[]
  cost: Cost[]
}

interface IndexedJob extends JobFacts {
  cost: Cost[] | undefined
  group: Group
}

interface Group {
  parent: Parent | undefined
  /** Oldest first. */
  jobs: IndexedJob[]
  command: string[]
  /** Every state that one of its jobs has had. */
  states: Set<string>
  spent: SpendingByCurrency
}

/**
 * Amounts in millionths, keyed by currency. `estimates` counts the jobs whose cost is only an estimate. It is a count
 * rather than a flag, so that a job can be subtracted again.
 */
type SpendingByCurrency = Map<string | undefined, { micro: number; estimates: number }>

export function groupKey({ parent }: Pick<ListedJob, 'parent'>): string {
  return parent === undefined ? NO_PARENT : parentKey(parent)
}

export class ParentIndex {
  readonly #groups = new Map<string, Group>()
  readonly #jobs = new Map<string, IndexedJob>()

  /** Adds a job, or replaces it. */
  put(job: ListedJob): void {
    this.delete(job.job)
    const key = groupKey(job)
    const group: Group = this.#groups.get(key) ?? {
      parent: job.parent,
      jobs: [],
      command: [],
      states: new Set(),
      spent: new Map()
    }
    this.#groups.set(key, group)
    const indexed = { ...factsOf(job), parent: group.parent, cost: job.cost, group }
    const index = countOlder(group.jobs, job)
    if (index === group.jobs.length) group.command = job.command
    group.jobs.splice(index, 0, indexed)
    for (const state of indexed.states) group.states.add(state)
    addSpent(group.spent, job.cost, 1)
    this.#jobs.set(job.job, indexed)
  }

  delete(job: string): void {
    const indexed = this.#jobs.get(job)
    if (indexed === undefined) return
    const { group } = indexed
    this.#jobs.delete(job)
    group.jobs.splice(countOlder(group.jobs, indexed), 1)
    addSpent(group.spent, indexed.cost, -1)
    if (group.jobs.length === 0) this.#groups.delete(groupKey(group))
  }

  /**
   * The newest `count` matching jobs that are older than `before`.
   * @param within the `groupKey`s to search; by default all
   */
  find(
    query: JobQuery,
    within: readonly string[] | undefined,
    before: Position | undefined,
    count: number
  ): Position[] {
    const groups = within?.flatMap((key) => this.#groups.get(key) ?? []) ?? [...this.#groups.values()]
    return groups
      .flatMap((group) => newestIn(group, query, before, count))
      .sort(newestFirst)
      .slice(0, count)
  }

  /** @param live the jobs in the protocol's state, which override their indexed entries */
  totals(live: readonly ListedJob[]): ParentTotal[] {
    const totals = new Map<string, ParentTotal>()
    const replaced = Map.groupBy(
      live.flatMap(({ job }) => this.#jobs.get(job) ?? []),
      ({ group }) => group
    )
    for (const [key, group] of this.#groups) {
      if (group.parent === undefined) continue
      const spent = new Map(group.spent)
      for (const { cost } of replaced.get(group) ?? []) addSpent(spent, cost, -1)
      const lastJobAt = group.jobs.at(-1)?.submittedAt ?? 0
      totals.set(key, { ...group.parent, lastJobAt, command: group.command, cost: costOf(spent) })
    }
    for (const { parent, submittedAt, command, cost = [] } of live) {
      if (parent === undefined) continue
      const existing = totals.get(parentKey(parent))
      const last =
        existing !== undefined && existing.lastJobAt > submittedAt ? existing : { lastJobAt: submittedAt, command }
      totals.set(parentKey(parent), { ...parent, ...last, cost: sumCosts([...(existing?.cost ?? []), ...cost]) })
    }
    return [...totals.values()]
  }
}

function newestIn(group: Group, query: JobQuery, before: Position | undefined, count: number): IndexedJob[] {
  const { jobs, parent, states } = group
  if (query.parent !== undefined && !matchesParent(parent, query.parent)) return []
  if (query.states?.some((state) => states.has(state)) === false) return []
  const found: IndexedJob[] = []
  const end = before === undefined ? jobs.length : countOlder(jobs, before)
  for (let index = end - 1; found.length < count; index--) {
    const job = jobs[index]
    if (job === undefined || job.submittedAt < (query.sinceAt ?? 0)) break
    if (matchesFacts(job, query)) found.push(job)
  }
  return found
}

function countOlder(jobs: readonly Position[], position: Position): number {
  let low = 0
  let high = jobs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (newestFirst(position, jobs[middle] as Position) < 0) low = middle + 1
    else high = middle
  }
  return low
}

function addSpent(spent: SpendingByCurrency, costs: readonly Cost[] | undefined, sign: 1 | -1): void {
  for (const { currency, spentMicro, isEstimate } of costs ?? []) {
    const { micro = 0, estimates = 0 } = spent.get(currency) ?? {}
    spent.set(currency, { micro: micro + sign * spentMicro, estimates: estimates + (isEstimate === true ? sign : 0) })
  }
}

function costOf(spent: SpendingByCurrency): Cost[] {
  return sumCosts(
    [...spent].map(([currency, { micro, estimates }]) => ({
      ...(currency !== undefined && { currency }),
      spentMicro: micro,
      microPerHour: 0,
      ...(estimates > 0 && { isEstimate: true as const })
    }))
  )
}
