/** The parts of the node that the routes use. */
import type * as z from 'zod'
import type { EarlierSubmission, JobView } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Maps } from '../../workloads/maps/maps.ts'
import type { Services } from '../../workloads/serving/services.ts'
import type { Steps } from '../../workloads/pipelines/steps.ts'
import type { Studies } from '../../workloads/studies/studies.ts'
import type { ConfigRow } from '../../core/config/options.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'
import type { StudyFileContent } from '../../jobs/fields/study-file.ts'
import type { NodeDashboard } from '../dashboard/dashboard.ts'
import type { Uploads } from '../../files/uploads.ts'
import type { Dashboards } from './dashboards.ts'
import type { SubmitSchema } from './schema/jobs.ts'
import type { RunServiceSchema } from './schema/run.ts'
import type { ServiceSubmitSchema } from './schema/services.ts'
import type { StudySubmitSchema } from './schema/studies.ts'
import type { WorkloadHold } from './workload-hold.ts'

/** A submission, with a sentence for each file of its project whose packages it does not get. */
export interface Made<Body> {
  body: Body
  notes: string[]
  /** Whether a job's result folder is named after the time, and not by the user. */
  isDefaultOutput?: boolean
}

/** Makes jobs of the flags of `swarm run`. */
export interface JobMaker {
  /** The same job once more. `change` has flags by their names; null leaves one out. */
  again: (
    earlier: EarlierSubmission,
    view: JobView,
    change: Readonly<Record<string, string | boolean | null>>
  ) => Promise<Made<z.input<typeof SubmitSchema>>>
  /**
   * The job that these fields describe. Paths in it are relative to `folder`. `imports` are modules that the program needs, if
   * its files do not tell.
   */
  described: (
    job: JobFile,
    folder: string,
    imports: readonly string[] | undefined
  ) => Promise<Made<z.input<typeof SubmitSchema>>>
  /** The study that a study file in `folder` would describe. */
  study: (study: StudyFileContent, folder: string) => Promise<Made<z.input<typeof StudySubmitSchema>>>
  /** The service that these fields describe. */
  service: (asked: z.output<typeof RunServiceSchema>) => Promise<Made<z.input<typeof ServiceSubmitSchema>>>
  /** Why a job has not succeeded and what helps, line by line, as `swarm run` says it to this requester. */
  explain: (view: JobView, self: string) => Promise<string[]>
  /** JupyterLab, in an empty folder that is gone afterwards. */
  notebook: (
    dir: string,
    flags: Readonly<Record<string, string | boolean>>
  ) => Promise<Made<z.input<typeof SubmitSchema>>>
  /** A program in a folder that is gone afterwards. */
  run: (
    dir: string,
    command: string[],
    flags: Readonly<Record<string, string | boolean | null>>
  ) => Promise<Made<z.input<typeof SubmitSchema>>>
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
