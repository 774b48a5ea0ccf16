/** The parts of the node that the routes use. */
import type * as z from 'zod'
import type { EarlierSubmission, JobView } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Maps } from '../../workloads/maps/maps.ts'
import type { Services } from '../../workloads/serving/services.ts'
import type { Steps } from '../../workloads/pipelines/steps.ts'
import type { Studies } from '../../workloads/studies/studies.ts'
import type { ConfigRow } from '../../core/config/options.ts'
import type { NodeDashboard } from '../dashboard/dashboard.ts'
import type { Uploads } from '../../files/uploads.ts'
import type { Dashboards } from './dashboards.ts'
import type { RunJobSchema, RunMapSchema, RunServiceSchema, RunStudySchema } from '../schema/run.ts'
import type { WorkloadHold } from './workload-hold.ts'

/** A submission that is not yet checked, with what it leaves out of its project, and its warnings. */
export interface Made {
  body: unknown
  notes: string[]
  warnings: string[]
}

/** Makes jobs of the flags of `swarm run`. */
export interface JobMaker {
  /** The same job once more. `change` has flags by their names; null leaves one out. */
  again: (
    earlier: EarlierSubmission,
    view: JobView,
    change: Readonly<Record<string, string | boolean | null>>
  ) => Promise<Made>
  job: (asked: z.output<typeof RunJobSchema>) => Promise<Made>
  map: (asked: z.output<typeof RunMapSchema>) => Promise<Made>
  study: (asked: z.output<typeof RunStudySchema>) => Promise<Made>
  service: (asked: z.output<typeof RunServiceSchema>) => Promise<Made>
  /** Why a job has not succeeded and what helps, line by line, as `swarm run` says it to this requester. */
  explain: (view: JobView, self: string) => Promise<string[]>
  /** JupyterLab, in an empty folder that is gone afterwards. */
  notebook: (dir: string, flags: Readonly<Record<string, string | boolean>>) => Promise<Made>
  /** A program in a folder that is gone afterwards. */
  run: (dir: string, command: string[], flags: Readonly<Record<string, string | boolean | null>>) => Promise<Made>
}

/** Given to `createApi` once, for all requests. */
export interface ApiContext {
  node: SwarmNode
  dashboards: Dashboards
  notebooks: Dashboards
  /** The node's own page. */
  page: Pick<NodeDashboard, 'open' | 'openNetwork' | 'closeNetwork'>
  maker: JobMaker
  hold?: Pick<WorkloadHold, 'check'>
  uploads: Pick<Uploads, 'begin' | 'add' | 'folder' | 'remove'>
  studies: Pick<Studies, 'begin' | 'resume' | 'list' | 'view' | 'wait' | 'stop' | 'remove'>
  steps: Pick<Steps, 'needsResult' | 'begin' | 'list' | 'view' | 'wait' | 'stop' | 'remove'>
  maps: Pick<Maps, 'begin' | 'resume' | 'list' | 'view' | 'wait' | 'stop' | 'remove'>
  services: Pick<Services, 'begin' | 'list' | 'view' | 'wait' | 'change' | 'stop' | 'sharing'>
  /** The settings that this node runs with, and where each comes from. */
  settings: readonly ConfigRow[]
  /** Begins an orderly end of this process, or a new start of the node. Resolves when that is under way. */
  shutdown: (options?: { restart: boolean }) => Promise<void>
  /** Called with errors that are the node's own fault (status 500 and above). */
  onFault: (error: unknown) => void
}
