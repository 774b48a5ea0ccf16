/** Keeps `--only`, `--forget` and the rules of datasets in force for the jobs of a workload. */
import { ANYONE } from '../../core/text/only.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { ProgramJob } from './program-job.ts'

export type RulesNode = Pick<SwarmNode, 'datasetRules'>

/** Notes the directory that the job's archive is packed from, so that the node knows where each file of it came from. */
export function packedFrom<Job extends ProgramJob>(job: Job, dir: string): Job {
  return dir === '' ? job : { ...job, origin: { ...job.origin, dirs: [dir] } }
}

/** The rules as a field of the answer to a submission. */
export function restrictions(rules: Iterable<string>): { restrictedBy?: string[] } {
  const restrictedBy = [...new Set(rules)]
  return restrictedBy.length === 0 ? {} : { restrictedBy }
}

/** Whether jobs that were submitted as `before` may break a promise of `now`. Without `only`, the setting applies. */
export function mayBeStricter(now: ProgramJob, before: ProgramJob): boolean {
  return (
    (now.only !== before.only && now.only !== ANYONE) || (now.needs.forget === true && before.needs.forget !== true)
  )
}
