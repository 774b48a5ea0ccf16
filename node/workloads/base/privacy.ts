/**
 * Keeps privacy restrictions in force for the jobs of a workload: `--only` (which providers may run a job), `--forget`
 * (providers retain nothing of it), and the provider restrictions of datasets.
 */
import { ANYONE, isWithin, KEPT_DEFAULT, KEPT_MEMBERS } from '../../core/text/only.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { ProgramJob } from './program-job.ts'
import { WorkloadError, type WorkloadKind } from './errors.ts'
import { uploadRoot } from '../../files/archive/upload-root.ts'

export type RulesNode = Pick<SwarmNode, 'datasetRules' | 'secrets'>

/**
 * Records the directory that the job's archive is packed from, and the current value of the setting `only`, which the
 * user may relax later.
 */
export function withOrigin<Job extends ProgramJob>(node: RulesNode, job: Job, dir: string): Job {
  // A map that runs as a pipeline step inherits the pipeline's setting.
  const inherited = job.origin?.setting
  const { setting, ...ownRule } = inherited === undefined ? node.datasetRules.rulesToStore(job) : { setting: inherited }
  return {
    ...job,
    ...ownRule,
    origin: { ...job.origin, setting, ...(dir === '' ? {} : { dirs: [uploadRoot(dir, job)] }) }
  }
}

/** @throws PeopleError for an unknown name */
export function withStoredRule<Job extends ProgramJob>(node: RulesNode, job: Job): Job {
  const { setting: _, ...ownRule } = node.datasetRules.rulesToStore(job)
  return { ...job, ...ownRule }
}

/** Builds the `restrictedBy` field of a submission's response. */
export function restrictions(rules: Iterable<string>): { restrictedBy?: string[] } {
  const restrictedBy = [...new Set(rules)]
  return restrictedBy.length === 0 ? {} : { restrictedBy }
}

/** The providers that a job may use: its `--only`, or else the setting `only` at the time of its submission. */
export function allowedProvidersOf({ only, origin }: ProgramJob): string {
  const { setting = '' } = origin ?? {}
  return only ?? (setting === '' || setting === KEPT_MEMBERS ? ANYONE : setting)
}

function hasChosenSetting({ origin: { setting = '' } = {} }: ProgramJob): boolean {
  return !['', KEPT_DEFAULT, KEPT_MEMBERS].includes(setting)
}

/** A training job gets its service's model and variables, so by default it is as private as the service. */
export function inheritPrivacy(service: ProgramJob, training: ProgramJob): ProgramJob {
  return {
    ...training,
    only: training.only ?? service.only,
    withinSetting: (training.only === undefined ? service : training).withinSetting,
    needs: { ...training.needs, ...(service.needs.forget === true ? { forget: true } : {}) },
    origin: { setting: service.origin?.setting }
  }
}

/** Whether jobs that were submitted as `previous` may violate the `--only` or `--forget` of `current`. */
export function mayBeStricter(current: ProgramJob, previous: ProgramJob): boolean {
  return (
    !isWithin(allowedProvidersOf(previous), allowedProvidersOf(current)) ||
    (current.needs.forget === true && previous.needs.forget !== true)
  )
}

/**
 * Refuses a re-run or update that silently omits an `--only` or `--forget` that all jobs in `previous` had.
 * @throws WorkloadError DIFFERS
 */
export function assertRestrictionsKept(
  kind: WorkloadKind,
  name: string,
  current: ProgramJob,
  previous: readonly ProgramJob[]
): void {
  const [first] = previous
  if (first === undefined) return
  const refuse = (previousOption: string, alternative: string): never => {
    const label = `the ${kind === 'steps' ? 'pipeline' : kind} ${name}`
    throw new WorkloadError(
      kind,
      'DIFFERS',
      `${label} last ran with ${previousOption}, so nothing was changed: repeat that, or ${alternative}`
    )
  }
  // A setting that the user has chosen replaces an earlier setting, but not an earlier `--only`.
  const isWidened = (job: ProgramJob): boolean =>
    (job.only !== undefined || (hasChosenSetting(job) && !hasChosenSetting(current))) &&
    !isWithin(allowedProvidersOf(current), allowedProvidersOf(job))
  const wider = hasChosenSetting(current) ? allowedProvidersOf(current) : ANYONE
  if (current.only === undefined && previous.every(isWidened))
    refuse(`--only ${allowedProvidersOf(first)}`, `allow other providers with --only ${wider}`)
  if (current.needs.forget !== true && previous.every(({ needs }) => needs.forget === true))
    refuse('--forget', 'choose another name')
}
