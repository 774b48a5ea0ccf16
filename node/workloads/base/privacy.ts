/** Keeps `--only`, `--forget` and the rules of datasets in force for the jobs of a workload. */
import { ANYONE, isWithin } from '../../core/text/only.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { ProgramJob } from './program-job.ts'
import { WorkloadError, type WorkloadKind } from './errors.ts'

export type RulesNode = Pick<SwarmNode, 'datasetRules'>

/** Notes the directory that the job's archive is packed from, and the setting `only`, which may be wider later. */
export function withOrigin<Job extends ProgramJob>(node: RulesNode, job: Job, dir: string): Job {
  // The map of a step has the setting of its pipeline.
  const setting = job.origin?.setting ?? node.datasetRules.settingFor(job)
  return { ...job, origin: { ...job.origin, setting, ...(dir === '' ? {} : { dirs: [dir] }) } }
}

/** The rules as a field of the answer to a submission. */
export function restrictions(rules: Iterable<string>): { restrictedBy?: string[] } {
  const restrictedBy = [...new Set(rules)]
  return restrictedBy.length === 0 ? {} : { restrictedBy }
}

/** Its `--only`, or else the setting under which it was submitted. */
export function ruleOf({ only, origin }: ProgramJob): string {
  return only ?? (origin?.setting || ANYONE)
}

/** A training job gets its service's model and variables, so by default it is as private as the service. */
export function asPrivateAs(service: ProgramJob, training: ProgramJob): ProgramJob {
  return {
    ...training,
    only: training.only ?? service.only,
    needs: { ...training.needs, ...(service.needs.forget === true ? { forget: true } : {}) },
    origin: { setting: service.origin?.setting }
  }
}

/** Whether jobs that were submitted as `before` may break a promise of `now`. */
export function mayBeStricter(now: ProgramJob, before: ProgramJob): boolean {
  return !isWithin(ruleOf(before), ruleOf(now)) || (now.needs.forget === true && before.needs.forget !== true)
}

/** Refuses a re-run or update that drops, by omission, what all jobs in `before` had. @throws WorkloadError DIFFERS */
export function checkPrivacyKept(
  kind: WorkloadKind,
  name: string,
  now: ProgramJob,
  before: readonly ProgramJob[]
): void {
  const [first] = before
  if (first === undefined) return
  const refuse = (had: string, next: string): never => {
    const what = `the ${kind === 'steps' ? 'pipeline' : kind} ${name}`
    throw new WorkloadError(
      kind,
      'DIFFERS',
      `${what} last ran with ${had}, so nothing was changed: repeat that, or ${next}`
    )
  }
  // A setting that the user has chosen replaces an earlier setting, but not an earlier `--only`.
  const isWidened = (job: ProgramJob): boolean =>
    (job.only !== undefined || !now.origin?.setting) && !isWithin(ruleOf(now), ruleOf(job))
  if (now.only === undefined && before.every(isWidened))
    refuse(`--only ${ruleOf(first)}`, `allow other providers with --only ${ruleOf(now)}`)
  if (now.needs.forget !== true && before.every(({ needs }) => needs.forget === true))
    refuse('--forget', 'choose another name')
}
