/** Lists what the user submitted: single jobs, and one row for each service, map, study and pipeline. */
import type { HistoryPage, HistoryQuery } from '../../jobs/history/pages.ts'
import { NO_PARENT } from '../../jobs/history/parent-index.ts'
import { matchesParent, type Parent, parentKey } from '../../jobs/parent.ts'
import { newestFirst, type Position } from '../../jobs/history/query.ts'
import type { JobQuery, ListedJob } from '../../jobs/job.ts'
import type { Maps } from '../maps/maps.ts'
import type { Steps } from '../pipelines/steps.ts'
import type { Services } from '../serving/services.ts'
import type { Studies } from '../studies/studies.ts'
import { type GroupedPage, isWorkload, positionOf, type Row, rowsOf } from './page.ts'
import {
  mapRow,
  pipelineRow,
  removedRow,
  rowMatches,
  serviceRow,
  studyRow,
  withTotal,
  type WorkloadRow
} from './rows.ts'
import { searchesAmongUnmatched } from './unmatched.ts'

const DEFAULT_LIMIT = 1000

export interface GroupedListParts {
  node: { listJobs: (query: HistoryQuery) => Promise<HistoryPage> }
  services: Pick<Services, 'list' | 'damage'>
  maps: Pick<Maps, 'list' | 'damage'>
  studies: Pick<Studies, 'list' | 'damage'>
  steps: Pick<Steps, 'list' | 'damage'>
}

/** The workloads that currently exist on the node. */
interface ExistingWorkloads {
  rows: Map<string, WorkloadRow>
  /**
   * The kinds that could not be listed. Their jobs are shown individually, because their workloads would otherwise
   * appear removed.
   */
  unknown: Set<Parent['kind']>
}

export class GroupedList {
  readonly #parts: GroupedListParts

  constructor(parts: GroupedListParts) {
    this.#parts = parts
  }

  /**
   * `limit` counts rows. With `parent`, the page has that workload's jobs, plus its own row regardless of the filters.
   */
  async page(query: JobQuery): Promise<GroupedPage> {
    if (query.parent !== undefined)
      return { ...(await this.#parts.node.listJobs(query)), workloads: await this.#rowsNamed(query.parent) }
    const { limit = DEFAULT_LIMIT } = query
    const before = query.before === undefined ? undefined : readCursor(query.before)
    const found = await this.#rows(query, before, limit + 1)
    const rows = found.slice(0, limit)
    const last = found.length > limit ? rows.at(-1) : undefined
    return {
      jobs: rows.filter((row): row is ListedJob => !isWorkload(row)),
      workloads: rows.filter(isWorkload),
      ...(last && { next: cursorOf(positionOf(last)) })
    }
  }

  /** Returns at least the `count` newest rows that are older than the cursor `before`, newest first. */
  async #rows(query: JobQuery, before: Position | undefined, count: number): Promise<Row[]> {
    // The dashboard polls for active rows constantly, so avoid reading the files of ended workloads for them.
    const isActiveOnly = query.states?.every((state) => state === 'active') === true
    const { rows, unlisted } = await this.#workloads(isActiveOnly)
    const isOnPage = (row: Row): boolean => before === undefined || newestFirst(before, positionOf(row)) < 0
    const findJobs = async (within: string[], states: JobQuery['states']): Promise<ListedJob[]> => {
      if (states?.length === 0) return []
      const jobQuery = { ...query, states, within, before: undefined, olderThan: before, limit: count }
      return (await this.#parts.node.listJobs(jobQuery)).jobs
    }
    const found = await Promise.all([
      findJobs([NO_PARENT, ...unlisted], query.states),
      ...searchesAmongUnmatched(rows, query).map(({ within, states }) => findJobs(within, states))
    ])
    return rowsOf([{ jobs: found.flat(), workloads: rows.filter((row) => rowMatches(row, query) && isOnPage(row)) }])
  }

  async #rowsNamed(parentName: string): Promise<WorkloadRow[]> {
    return (await this.#workloads(false)).rows.filter((row) => matchesParent(row, parentName))
  }

  /** The rows of existing and removed workloads. `unlisted` has the keys of those whose kind could not be listed. */
  async #workloads(isActiveOnly: boolean): Promise<{ rows: WorkloadRow[]; unlisted: string[] }> {
    const { totals = [] } = await this.#parts.node.listJobs({ totals: true })
    const { rows, unknown } = await this.#listExisting(isActiveOnly)
    const unlisted: string[] = []
    const { services: service, maps: map, studies: study, steps: pipeline } = this.#parts
    for (const total of totals) {
      const key = parentKey(total)
      const damage = { service, map, study, pipeline }[total.kind].damage.all.find(({ name }) => name === total.name)
      if (damage !== undefined) rows.set(key, { ...removedRow(total), state: 'damaged', note: damage.message })
      if (unknown.has(total.kind)) unlisted.push(key)
      else rows.set(key, withTotal(rows.get(key) ?? removedRow(total), total))
    }
    return { rows: [...rows.values()], unlisted }
  }

  async #listExisting(isActiveOnly: boolean): Promise<ExistingWorkloads> {
    const { services, maps, studies, steps } = this.#parts
    const unknown = new Set<Parent['kind']>()
    const listOrEmpty = async <View>(kind: Parent['kind'], list: () => Promise<View[]>): Promise<View[]> => {
      try {
        return await list()
      } catch {
        unknown.add(kind)
        return []
      }
    }
    const [allServices, allMaps, allStudies, pipelines] = await Promise.all([
      listOrEmpty('service', async () => (await services.list()).services),
      listOrEmpty('map', async () => await maps.list({ isActiveOnly })),
      listOrEmpty('study', async () => await studies.list({ isActiveOnly })),
      listOrEmpty('pipeline', async () => await steps.list({ isActiveOnly }))
    ])
    const allSteps = pipelines.flatMap((pipeline) => pipeline.steps)
    const standaloneMaps = allMaps.filter(
      ({ name, output }) => !allSteps.some((step) => step.map === name && step.output === output)
    )
    const rows = [
      ...allServices.map(serviceRow),
      ...standaloneMaps.map(mapRow),
      ...allStudies.map(studyRow),
      ...pipelines.map(pipelineRow)
    ]
    return { rows: new Map(rows.map((row) => [parentKey(row), row])), unknown }
  }
}

function cursorOf({ submittedAt, job }: Position): string {
  return `${submittedAt}:${job}`
}

function readCursor(cursor: string): Position {
  const [time = '', job = ''] = cursor.split(':')
  return { submittedAt: Number(time), job }
}
