/** Describes all kinds of work on a node alike, as far as retention needs it. */
import { join } from 'node:path'
import type { NamedWork } from '../../deputies/report.ts'
import { JobPhase, type JobSources, type ListedJob } from '../../jobs/job.ts'
import { WORKLOAD_NAME_PATTERN, WorkloadFolder } from '../../workloads/base/workload-folder.ts'
import { hasFailed, mapRow, pipelineRow, studyRow, type WorkloadRow } from '../../workloads/list/rows.ts'
import { type ApiClient, NodeAnswerError, responseJson } from '../http/client.ts'
import { type OwnerState, serviceOwnerState } from '../remote/snapshot-store.ts'

export type WorkId = Pick<NamedWork, 'kind' | 'id'>

export interface Work extends WorkId {
  name: string
  /** Empty for a service, which has no results. */
  output: string
  /** Undefined while it waits or runs. A service never ends: stopping removes it. */
  endedAt: number | undefined
  /** An interrupted study has no time of its end, so `endedAt` is that of its submission. */
  isUndated?: boolean
  /** A workload that ended early, and can continue from its results. */
  isResumable: boolean
  /** A job whose offline provider may still deliver files. */
  mayGetFiles: boolean
}

/** Each kind's segment in API paths. */
export const ROUTES: Readonly<Record<WorkId['kind'], string>> = {
  job: 'jobs',
  map: 'maps',
  study: 'studies',
  pipeline: 'steps',
  service: 'services'
}

/** The work that an API path such as `/v1/maps/NAME/wait` is about. */
export function workAt(path: string): WorkId | undefined {
  const [, , route, id] = path.split('/')
  const kind = (Object.keys(ROUTES) as Array<WorkId['kind']>).find((each) => ROUTES[each] === route)
  return kind === undefined || id === undefined ? undefined : { kind, id }
}

export function keyOf({ kind, id }: WorkId): string {
  return `${kind}/${id}`
}

/** The jobs that a workload starts, as it has saved them. */
export async function savedJobs(dataDir: string, { kind, id }: WorkId): Promise<JobSources[]> {
  if (kind === 'job' || !WORKLOAD_NAME_PATTERN.test(id)) return []
  type Saved = { job: JobSources } | { steps: Array<{ job: JobSources }> }
  const folder = new WorkloadFolder<Saved>(join(dataDir, ROUTES[kind], id), kind === 'pipeline' ? 'steps' : kind)
  // A service returns to its previous version if an update fails.
  const versions = [await folder.read(), kind === 'service' ? await folder.rollback.read() : undefined]
  return versions
    .filter((saved) => saved !== undefined)
    .flatMap((saved) => ('steps' in saved ? saved.steps.map(({ job }) => job) : [saved.job]))
}

export class NodeWork {
  readonly #client: ApiClient

  constructor(client: ApiClient) {
    this.#client = client
  }

  /** What the user submitted. The jobs and maps of a workload are part of it. */
  async list(): Promise<Work[]> {
    const workloads = await this.#workloads()
    const jobs = (await this.#jobs()).filter(({ parent, dryRun }) => parent === undefined && dryRun !== true)
    return [...jobs.map(jobWork), ...workloads.submitted]
  }

  /** Includes the map of a step, which the user can resume after its pipeline has ended. */
  async runningWorkloads(): Promise<WorkId[]> {
    const { submitted, ofSteps } = await this.#workloads()
    return [...submitted, ...ofSteps].filter(({ endedAt }) => endedAt === undefined)
  }

  async #workloads(): Promise<Record<'submitted' | 'ofSteps', Work[]>> {
    const { maps } = await responseJson(this.#client.maps.$get())
    const { studies } = await responseJson(this.#client.studies.$get())
    const { steps: pipelines } = await responseJson(this.#client.steps.$get())
    const { services } = await responseJson(this.#client.services.$get())
    const steps = pipelines.flatMap((pipeline) => pipeline.steps)
    const allMaps = maps.map((view) => workloadWork('map', mapRow(view), view.output))
    const ofSteps = allMaps.filter(({ name, output }) =>
      steps.some((step) => step.map === name && step.output === output)
    )
    const submitted = [
      ...allMaps.filter((map) => !ofSteps.includes(map)),
      ...studies.map((view) => workloadWork('study', studyRow(view), view.output)),
      ...pipelines.map((view) => workloadWork('pipeline', pipelineRow(view), view.output)),
      ...services.map(serviceWork)
    ]
    return { submitted, ofSteps }
  }

  /** What needs the node, although it may belong to no running work. */
  async pending(): Promise<{ hasJobs: boolean; hasDeletions: boolean }> {
    const { activeJobs, pendingDeletions = 0 } = await responseJson(this.#client.status.$get())
    return { hasJobs: activeJobs.length > 0, hasDeletions: pendingDeletions > 0 }
  }

  /** Whether a job's program has ended, and its result has yet to arrive. */
  async isReceiving(): Promise<boolean> {
    const { activeJobs, waitingJobs } = await responseJson(this.#client.status.$get())
    for (const job of activeJobs.filter((each) => !waitingJobs.includes(each))) {
      const { phase } = await responseJson(this.#client.jobs[':job'].$get({ param: { job } }))
      if (phase === JobPhase.finishing) return true
    }
    return false
  }

  /** The work that `--after REFERENCE` or `job:REFERENCE` means. */
  async named(reference: string, isId: boolean): Promise<WorkId | undefined> {
    const query = {
      ...(isId ? { id: reference } : { name: reference.normalize() }),
      plans: 'false',
      limit: '1'
    } as const
    const [job] = (await responseJson(this.#client.jobs.$get({ query }))).jobs
    if (job === undefined || job.parent?.kind === 'service') return undefined
    return job.parent === undefined ? { kind: 'job', id: job.job } : { kind: job.parent.kind, id: job.parent.name }
  }

  async stop({ kind, id }: WorkId): Promise<void> {
    if (kind === 'job') await responseJson(this.#client.jobs[':job'].stop.$post({ param: { job: id } }))
    if (kind === 'map') await responseJson(this.#client.maps[':map'].stop.$post({ param: { map: id } }))
    if (kind === 'study') await responseJson(this.#client.studies[':study'].stop.$post({ param: { study: id } }))
    if (kind === 'pipeline') await responseJson(this.#client.steps[':steps'].stop.$post({ param: { steps: id } }))
    if (kind === 'service') await responseJson(this.#client.services[':service'].$delete({ param: { service: id } }))
  }

  /** Removes a workload that has ended. Jobs stay in the history. */
  async remove({ kind, id }: WorkId): Promise<void> {
    if (kind === 'map') await responseJson(this.#client.maps[':map'].$delete({ param: { map: id } }))
    if (kind === 'study') await responseJson(this.#client.studies[':study'].$delete({ param: { study: id } }))
    if (kind === 'pipeline') await responseJson(this.#client.steps[':steps'].$delete({ param: { steps: id } }))
  }

  async stateOf({ kind, id }: WorkId): Promise<OwnerState> {
    try {
      if (kind === 'job') {
        const { phase } = await responseJson(this.#client.jobs[':job'].$get({ param: { job: id } }))
        return phase === JobPhase.ended ? 'gone' : 'running'
      }
      if (kind === 'service')
        return serviceOwnerState(await responseJson(this.#client.services[':service'].$get({ param: { service: id } })))
      const { state } = await this.#workload(kind, id)
      return state === 'running' ? 'running' : 'idle'
    } catch (error) {
      if (!(error instanceof NodeAnswerError)) throw error
      return error.status === 404 ? 'gone' : 'running'
    }
  }

  async #workload(kind: 'map' | 'study' | 'pipeline', name: string): Promise<{ state: string }> {
    if (kind === 'map') return await responseJson(this.#client.maps[':map'].$get({ param: { map: name } }))
    if (kind === 'study') return await responseJson(this.#client.studies[':study'].$get({ param: { study: name } }))
    return await responseJson(this.#client.steps[':steps'].$get({ param: { steps: name } }))
  }

  async #jobs(): Promise<ListedJob[]> {
    const jobs: ListedJob[] = []
    let before: string | undefined
    do {
      const page = await responseJson(this.#client.jobs.$get({ query: { group: 'true', ...(before && { before }) } }))
      jobs.push(...page.jobs)
      before = page.next
    } while (before !== undefined)
    return jobs
  }
}

function jobWork({ job, name, output, phase, submittedAt, endedAt = submittedAt, mayGetFiles }: ListedJob): Work {
  return {
    kind: 'job',
    id: job,
    name,
    output,
    endedAt: phase === JobPhase.ended ? endedAt : undefined,
    isResumable: false,
    mayGetFiles: mayGetFiles === true
  }
}

function serviceWork({ name }: { name: string }): Work {
  return { kind: 'service', id: name, name, output: '', endedAt: undefined, isResumable: false, mayGetFiles: false }
}

function workloadWork(kind: Work['kind'], row: WorkloadRow, output: string): Work {
  const { name, state, submittedAt, endedAt = submittedAt } = row
  return {
    kind,
    id: name,
    name,
    output,
    endedAt: state === 'running' ? undefined : endedAt,
    isUndated: state !== 'running' && row.endedAt === undefined,
    isResumable: state !== 'completed' || hasFailed(row),
    mayGetFiles: false
  }
}
