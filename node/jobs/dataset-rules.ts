/** What a node offers for the rules of datasets, besides applying them to each job that is submitted. */
import type { JobId, PeerId } from '../../protocol/messages/messages.ts'
import type { JobSubmission } from './job.ts'

export type PlannedJob = Pick<JobSubmission, 'only' | 'data' | 'image' | 'origin'>

export interface Restriction {
  /** Each rule, for people. */
  restrictedBy: string[]
  /** The providers that all rules allow. Undefined for anyone. */
  audience?: PeerId[] | undefined
  /** The same for the rules of its datasets alone, which jobs that read its result inherit. */
  inheritedAudience?: PeerId[] | undefined
}

/** A job that was submitted before a dataset got its rule, and that allows more providers than the rule. */
export interface WiderJob {
  job: JobId
  name: string
  isStopped: boolean
}

export interface DatasetRules {
  /** The setting that a new workload must keep. Empty if it has its own rule. @throws PeopleError for an unknown name */
  settingFor(job: PlannedJob): string
  /** What will restrict the jobs of a workload. @throws PeopleError badRule if no machine meets the rules */
  check(job: PlannedJob, archive?: string): Promise<Restriction>
  /**
   * Call it before files are sent into a job that is already running. From then on the job carries their datasets.
   * @throws PeopleError badRule if the job may run on a provider that one of these datasets excludes
   */
  admit(job: JobId | undefined, paths: readonly string[]): Promise<void>
  /** Applies a dataset that was just added to the jobs that have not ended. */
  apply(name: string): Promise<WiderJob[]>
}
