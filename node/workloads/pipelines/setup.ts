/** Steps as a user asks for them, as they are stored, and as the API shows them. Times in `At` are wall clock. */
import type * as z from 'zod'
import type { Digest, JobId } from '../../../protocol/messages/messages.ts'
import type { StepPhase } from '../../../protocol/steps/order.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { Contents } from '../base/reruns/identity.ts'
import type { PieceCounts } from '../maps/setup.ts'
import type { StepSchema, StepsSchema } from './schema.ts'
import { MapState } from '../maps/state.ts'

/** The job of a step, without what each of its runs has of its own. */
export type StepJob = Omit<
  JobSubmission,
  'name' | 'source' | 'env' | 'output' | 'dryRun' | 'confirm' | 'recipe' | 'after'
>

/** The pieces for which the program of a step runs. */
export interface StepMap {
  /** As `swarm map` takes them, or files of one earlier step: `job:split/*.txt`. */
  inputs: string[]
  /** How many lines of a file are a piece. Default: a file is a piece */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. Default: false */
  header?: boolean | undefined
  /** Absolute path of the folder to which names of files are relative. */
  from: string
}

/** A step as a user submits it. Data sets of its job can be `job:STEP`. */
export interface StepSubmission {
  name: string
  /** Names of other steps, or of earlier jobs, that have to end well before. */
  after: string[]
  job: StepJob
  /** Absent if the program runs once. */
  map?: StepMap | undefined
  /** The program's working directory. '' if no files go along. */
  dir: string
  /** Paths in it that hold secrets, and are not packed. */
  without?: string[]
  env: Record<string, string>
}

export interface StepsSubmission {
  name: string
  steps: StepSubmission[]
  /** Absolute path of the folder in which each step has one for its results. */
  output: string
  /** Absolute path of the pipeline file. Editing one step in it repeats no other. */
  file?: string | undefined
}

/** What is stored of a step. */
export interface SavedStep extends Omit<StepSubmission, 'dir' | 'without'> {
  /** The packed working directory. */
  archive: Digest
  /** Stands for all that decides about its result. If it is the same, the step is not repeated. */
  key: string
  /** The digest of the files that its program can use. Absent in pipelines of 0.3.0. */
  code?: string | undefined
  /** For a map: names its inputs in `StepPrograms`. Absent if another step makes them, and in pipelines of 0.5.0. */
  inputList?: string | undefined
  /** Only in pipelines of 0.4.0 and 0.5.0, whose jobs were not pinned. */
  contents?: Contents | undefined
  /** Only there: its contents had changed when it started, so `key` does not describe its result. */
  isStale?: true | undefined
  /** Its result was not downloaded. */
  isOnlyAtProvider?: boolean | undefined
  phase: StepPhase
  /** Why it has failed or did not run. */
  reason: string
  /** Its latest job. */
  jobId?: JobId | undefined
  /** The provider that runs it, or did. */
  provider?: string | undefined
  /** The folder with its results. */
  output?: string | undefined
  startedAt?: number | undefined
  endedAt?: number | undefined
  /** What became of the pieces of a map. Absent until it has ended. */
  pieces?: PieceCounts | undefined
  /** How many jobs it had that were lost for no fault of its own. */
  losses: number
}

/** The content of `steps.json`. */
export interface StepsSetup {
  name: string
  output: string
  openedAt: number
  /** Absent while it runs. */
  end?: { state: Exclude<StepsState, 'running'>; at: number }
  steps: SavedStep[]
  warnings?: string[]
}

/** `failed`: a step has failed, and all that could run without it is done. */
export const StepsState = MapState
export type StepsState = MapState

export type StepView = z.infer<typeof StepSchema>

export type StepsView = z.infer<typeof StepsSchema>
