/** Lists what the user submitted: single jobs, and one row for each service, map, study and pipeline. */
import type { Position } from '../../jobs/history/history.ts'
import { isCalled, type Parent, parentKey } from '../../jobs/parent.ts'
import { matchesQuery, newestFirst } from '../../jobs/history/query.ts'
import type { JobQuery, ListedJob } from '../../jobs/job.ts'
import type { Maps } from '../maps/maps.ts'
import type { Steps } from '../pipelines/steps.ts'
import type { Services } from '../serving/services.ts'
import type { Studies } from '../studies/studies.ts'
import { type GroupedPage, isWorkload, newestRowFirst, positionOf, type Row } from './page.ts'
import { eachJob, type ListingNode, RemovedWorkloads } from './removed.ts'
import {
  mapRow,
  matchesWords,
  pipelineRow,
  rowMatches,
  serviceRow,
  studyRow,
  WORKLOAD_STATES,
  type WorkloadRow
} from './rows.ts'

const USUAL_LIMIT = 1000

export interface GroupedListParts {
  node: ListingNode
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
  readonly #removed: RemovedWorkloads

  constructor(parts: GroupedListParts) {
    this.#parts = parts
    this.#removed = new RemovedWorkloads(parts.node)
  }

  /** `limit` counts rows. With `parent`, the page has the jobs of that workload, and its row whatever the filters are. */
  async page(query: JobQuery): Promise<GroupedPage> {
    if (query.parent !== undefined)
      return { ...(await this.#parts.node.listJobs(query)), workloads: await this.#called(query.parent) }
    const { limit = USUAL_LIMIT } = query
    const before = query.before === undefined ? undefined : readCursor(query.before)
    const found = (await this.#rows(query, before, limit + 1)).sort(newestRowFirst)
    const rows = found.slice(0, limit)
    const last = found.length > limit ? rows.at(-1) : undefined
    return {
      jobs: rows.filter((row): row is ListedJob => !isWorkload(row)),
      workloads: rows.filter(isWorkload),
      ...(last && { next: cursorOf(positionOf(last)) })
    }
  }

  /** The newest `count` rows after `before`, and maybe older ones too, in no order. */
  async #rows(query: JobQuery, before: Position | undefined, count: number): Promise<Row[]> {
    const askedAt = performance.now()
    const { states, sinceAt, plans, id } = query
    // The dashboard keeps asking for these, and they need neither the history nor the files of ended workloads.
    const isActiveOnly = states?.every((state) => state === 'active') === true
    const { rows: workloads, unknown } = await this.#present(isActiveOnly)
    const isOnPage = (row: Row): boolean => before === undefined || newestFirst(before, positionOf(row)) < 0
    const isShown = (row: WorkloadRow): boolean => rowMatches(row, query) && isOnPage(row)
    const shown = [...workloads.values()].filter(isShown)
    const found: Row[] = []
    const scanned = { sinceAt, plans, id, untilAt: before?.submittedAt, states: isActiveOnly ? states : undefined }
    for await (const job of eachJob(this.#parts.node, scanned)) {
      const newer = (): number => [...shown, ...found].filter((row) => row.submittedAt > job.submittedAt).length
      if (shown.length + found.length >= count && newer() >= count) break
      const { parent } = job
      if (parent === undefined || unknown.has(parent.kind)) {
        if (matchesQuery(job, query) && isOnPage(job)) found.push(job)
        continue
      }
      let workload = workloads.get(parentKey(parent))
      if (workload === undefined && !isActiveOnly) {
        workload = await this.#removed.rowOf(parent, job, askedAt)
        workloads.set(parentKey(parent), workload)
        if (isShown(workload)) found.push(workload)
      }
      if (workload !== undefined && isSingledOut(job, workload, query) && isOnPage(job)) found.push(job)
    }
    return [...shown, ...found]
  }

  async #called(word: string): Promise<WorkloadRow[]> {
    const askedAt = performance.now()
    const { rows, unknown } = await this.#present(false)
    const present = [...rows.values()].filter((row) => isCalled(row, word))
    if (present.length > 0) return present
    const [job] = (await this.#parts.node.listJobs({ parent: word, limit: 1 })).jobs
    if (job?.parent === undefined || unknown.has(job.parent.kind)) return []
    return [await this.#removed.rowOf(job.parent, job, askedAt)]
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

/** Whether a filter asks for what only this job has: its ID, a state such as `waiting`, or a trial's or step's own words. */
function isSingledOut(job: ListedJob, workload: WorkloadRow, query: JobQuery): boolean {
  if (!matchesQuery(job, query) || rowMatches(workload, query)) return false
  const states = query.states?.filter((state) => !WORKLOAD_STATES.has(state)) ?? []
  const hasOwnWords = workload.kind === 'study' || workload.kind === 'pipeline'
  return query.id !== undefined || matchesQuery(job, { states }) || (hasOwnWords && !matchesWords(workload, query))
}

function cursorOf({ submittedAt, job }: Position): string {
  return `${submittedAt}:${job}`
}

function readCursor(cursor: string): Position {
  const [time = '', job = ''] = cursor.split(':')
  return { submittedAt: Number(time), job }
}
