/** Lists what the user submitted: single jobs, and one row for each service, map, study and pipeline. */
import type { HistoryPage, HistoryQuery } from '../../jobs/history/pages.ts'
import { NO_PARENT } from '../../jobs/history/parent-index.ts'
import { isCalled, type Parent, parentKey } from '../../jobs/parent.ts'
import { newestFirst, type Position } from '../../jobs/history/query.ts'
import type { JobQuery, ListedJob } from '../../jobs/job.ts'
import type { Maps } from '../maps/maps.ts'
import type { Steps } from '../pipelines/steps.ts'
import type { Services } from '../serving/services.ts'
import type { Studies } from '../studies/studies.ts'
import { type GroupedPage, isWorkload, positionOf, type Row, rowsOf } from './page.ts'
import {
  isActive,
  mapRow,
  matchesWords,
  pipelineRow,
  removedRow,
  rowMatches,
  serviceRow,
  studyRow,
  withTotal,
  WORKLOAD_STATES,
  type WorkloadRow
} from './rows.ts'

const USUAL_LIMIT = 1000

export interface GroupedListParts {
  node: { listJobs: (query: HistoryQuery) => Promise<HistoryPage> }
  services: Pick<Services, 'list'>
  maps: Pick<Maps, 'list'>
  studies: Pick<Studies, 'list'>
  steps: Pick<Steps, 'list'>
}

/** The workloads that the node has now. */
interface Present {
  rows: Map<string, WorkloadRow>
  /** Kinds that could not be listed. Their jobs are shown one by one, since they would seem removed otherwise. */
  unknown: Set<Parent['kind']>
}

export class GroupedList {
  readonly #parts: GroupedListParts

  constructor(parts: GroupedListParts) {
    this.#parts = parts
  }

  /** `limit` counts rows. With `parent`, the page has the jobs of that workload, and its row whatever the filters are. */
  async page(query: JobQuery): Promise<GroupedPage> {
    if (query.parent !== undefined)
      return { ...(await this.#parts.node.listJobs(query)), workloads: await this.#called(query.parent) }
    const { limit = USUAL_LIMIT } = query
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

  /** The newest `count` rows after `before`, and maybe older ones too, the newest first. */
  async #rows(query: JobQuery, before: Position | undefined, count: number): Promise<Row[]> {
    // The dashboard keeps asking for these, and they do not need the files of ended workloads.
    const isActiveOnly = query.states?.every((state) => state === 'active') === true
    const { rows, unlisted } = await this.#workloads(isActiveOnly)
    const isOnPage = (row: Row): boolean => before === undefined || newestFirst(before, positionOf(row)) < 0
    const find = async (within: string[], states = query.states): Promise<ListedJob[]> => {
      if (within.length === 0 || states?.length === 0) return []
      const asked = { ...query, states, within, before: undefined, olderThan: before, limit: count }
      return (await this.#parts.node.listJobs(asked)).jobs
    }
    // A workload that does not fit shows those of its jobs that fit by something of their own.
    const hidden = rows.filter((row) => !rowMatches(row, query))
    const jobStates = query.states?.filter((state) => !WORKLOAD_STATES.has(state)) ?? []
    const liveStates = query.states?.filter((state) => state === 'active' || state === 'running') ?? []
    const found = await Promise.all([
      find([NO_PARENT, ...unlisted, ...hidden.filter((row) => isAskedForJobs(row, query)).map(parentKey)]),
      find(hidden.map(parentKey), jobStates),
      // A job that outlives its workload may still cost money.
      find(hidden.filter((row) => !isActive(row)).map(parentKey), liveStates)
    ])
    return rowsOf([{ jobs: found.flat(), workloads: rows.filter((row) => rowMatches(row, query) && isOnPage(row)) }])
  }

  async #called(word: string): Promise<WorkloadRow[]> {
    return (await this.#workloads(false)).rows.filter((row) => isCalled(row, word))
  }

  /** The present and the removed ones. `unlisted` has the keys of those whose kind could not be listed. */
  async #workloads(isActiveOnly: boolean): Promise<{ rows: WorkloadRow[]; unlisted: string[] }> {
    const { totals = [] } = await this.#parts.node.listJobs({ totals: true })
    const { rows, unknown } = await this.#present(isActiveOnly)
    const unlisted: string[] = []
    for (const total of totals) {
      const key = parentKey(total)
      if (unknown.has(total.kind)) unlisted.push(key)
      else rows.set(key, withTotal(rows.get(key) ?? removedRow(total), total))
    }
    return { rows: [...rows.values()], unlisted }
  }

  async #present(isActiveOnly: boolean): Promise<Present> {
    const { services, maps, studies, steps } = this.#parts
    const unknown = new Set<Parent['kind']>()
    const listed = async <View>(kind: Parent['kind'], list: () => Promise<View[]>): Promise<View[]> => {
      try {
        return await list()
      } catch {
        unknown.add(kind)
        return []
      }
    }
    const [allServices, allMaps, allStudies, pipelines] = await Promise.all([
      listed('service', async () => (await services.list()).services),
      listed('map', async () => await maps.list({ isActiveOnly })),
      listed('study', async () => await studies.list({ isActiveOnly })),
      listed('pipeline', async () => await steps.list({ isActiveOnly }))
    ])
    const allSteps = pipelines.flatMap((pipeline) => pipeline.steps)
    const ownMaps = allMaps.filter(
      ({ name, output }) => !allSteps.some((step) => step.map === name && step.output === output)
    )
    const rows = [
      ...allServices.map(serviceRow),
      ...ownMaps.map(mapRow),
      ...allStudies.map(studyRow),
      ...pipelines.map(pipelineRow)
    ]
    return { rows: new Map(rows.map((row) => [parentKey(row), row])), unknown }
  }
}

/** Whether a filter asks for what only a job in it can have: an ID, or a trial's or step's own words. */
function isAskedForJobs(workload: WorkloadRow, query: JobQuery): boolean {
  const hasOwnWords = workload.kind === 'study' || workload.kind === 'pipeline'
  return query.id !== undefined || (hasOwnWords && !matchesWords(workload, query))
}

function cursorOf({ submittedAt, job }: Position): string {
  return `${submittedAt}:${job}`
}

function readCursor(cursor: string): Position {
  const [time = '', job = ''] = cursor.split(':')
  return { submittedAt: Number(time), job }
}
