/**
 * A node's operations on dataset rules, apart from enforcing them on each submitted job. A rule, given with `--only`,
 * limits which providers may see a job or a dataset.
 */
import type { JobId, PeerId } from '../../protocol/messages/messages.ts'
import type { JobSubmission } from './job.ts'

export type PlannedJob = Pick<JobSubmission, 'only' | 'withinSetting' | 'data' | 'image' | 'origin'>

export interface Restriction {
  /** A description of each rule, for display. */
  restrictedBy: string[]
  /** The providers that all rules allow. Undefined if there is no restriction. */
  audience?: PeerId[] | undefined
  /** Like `audience`, but only for the rules of the job's datasets. Jobs that read its result inherit these. */
  inheritedAudience?: PeerId[] | undefined
}

/** A job that was submitted before a dataset got its rule, and that allows more providers than the rule. */
export interface WiderJob {
  job: JobId
  name: string
  isStopped: boolean
}

export interface DatasetRules {
  /**
   * What a new workload must store: its own rule, or else the node's default one.
   * @throws PeopleError for an unknown name
   */
  rulesToStore(job: PlannedJob): { only?: string; setting: string }
  /**
   * Returns the restrictions that will apply to a workload's jobs.
   * @throws PeopleError with the code `badRule` if no machine meets the rules
   */
  check(job: PlannedJob, archive?: string): Promise<Restriction>
  /**
   * Checks that files may be sent into a running job. Call it before sending them. From then on, the job is subject to
   * the rules of the files' datasets.
   * @throws PeopleError with the code `badRule` if the job may run on a provider that one of these datasets excludes;
   * SecretError
   */
  admit(job: JobId | undefined, paths: readonly string[]): Promise<string[]>
  /** Applies a newly added dataset's rule to the jobs that have not ended. */
  apply(name: string): Promise<WiderJob[]>
}
