/**
 * The types of a pipeline's steps: as submitted, as stored, and as shown by the API. Fields that end in `At` are wall
 * clock times.
 */
import type * as z from 'zod'
import type { Digest, JobId } from '../../../protocol/messages/messages.ts'
import type { StepPhase } from '../../../protocol/steps/order.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { PieceCounts } from '../maps/setup.ts'
import type { StepSchema, StepsSchema } from './schema.ts'
import { MapState } from '../maps/state.ts'

/** A step's job template, without the fields that are set for each run. */
export type StepJob = Omit<
  JobSubmission,
  'name' | 'source' | 'env' | 'output' | 'dryRun' | 'confirm' | 'recipe' | 'after'
>

/** The configuration of a step that runs as a map. */
export interface StepMap {
  /** The inputs, as for `swarm map`, or the files of one earlier step, such as `job:split/*.txt`. */
  inputs: string[]
  /** The number of lines per piece. Default: each file is one piece. */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. Default: false */
  header?: boolean | undefined
  /** The absolute path of the directory that the inputs are relative to. */
  from: string
}

/** A step as the user submits it. Its job's datasets can refer to another step as `job:STEP`. */
export interface StepSubmission {
  name: string
  /** The names of the steps or earlier jobs that must succeed first. */
  after: string[]
  job: StepJob
  /** Absent if the program runs once. */
  map?: StepMap | undefined
  /** The program's working directory, or '' if no files are uploaded. */
  dir: string
  /** Paths in the working directory that hold secrets, and are not packed. */
  without?: string[]
  env: Record<string, string>
}

/** A pipeline as the user submits it. In type names, `Steps` stands for a pipeline. */
export interface StepsSubmission {
  name: string
  steps: StepSubmission[]
  /** The absolute path of the result directory, which has one subdirectory per step. */
  output: string
  /** The absolute path of the pipeline file. It is tracked so that editing one step does not re-run the others. */
  file?: string | undefined
}

/** A step's stored state. */
export interface SavedStep extends Omit<StepSubmission, 'dir' | 'without'> {
  /** The digest of the packed working directory. */
  archive: Digest
  /** A digest of everything that determines its result. If it is unchanged, the step is not re-run. */
  key: string
  /** The digest of the files that its program can use. Absent if it was not recorded. */
  code?: string | undefined
  /**
   * For a map: the name of its input list in `StepPrograms`. Absent if another step produces the inputs, or if they
   * were not recorded.
   */
  inputList?: string | undefined
  /** True if its result was not downloaded. */
  isOnlyAtProvider?: boolean | undefined
  phase: StepPhase
  /** Why it failed or did not run. */
  reason: string
  /** Its latest job. */
  jobId?: JobId | undefined
  /** The provider that is running it, or last ran it. */
  provider?: string | undefined
  /** Its result directory. */
  output?: string | undefined
  startedAt?: number | undefined
  endedAt?: number | undefined
  /** A map's piece counts. Absent until it has ended. */
  pieces?: PieceCounts | undefined
  /** How many of its jobs were lost through no fault of the step. */
  losses: number
  /** How many of its jobs were stopped by a provider's owner. They are no `losses`. */
  ownerStops?: number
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

/** A pipeline's state. `failed` means that a step has failed, and all steps that do not depend on it have finished. */
export const StepsState = MapState
export type StepsState = MapState

export type StepView = z.infer<typeof StepSchema>

export type StepsView = z.infer<typeof StepsSchema>
