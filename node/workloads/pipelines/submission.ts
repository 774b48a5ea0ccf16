/** Turns a step into the submission of its job. */
import { jobAddress, jobInAddress } from '../../files/data/address.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { isNeededHere, readBy } from './order.ts'
import { withoutDefaultVolume } from '../../lease/volumes/spec.ts'
import type { SavedStep } from './setup.ts'

/** How long the job of a step waits for a provider if its user does not say. */
const WAIT_MS = 86_400_000

/** @param archive the path of its packed working directory */
export function submissionOf(step: SavedStep, steps: readonly SavedStep[], archive: string): JobSubmission {
  const { name, job, env, output = '', after } = step
  const isRead = steps.some((other) => readBy(other).includes(name))
  return {
    ...job,
    name,
    env,
    output,
    data: dataOf(step, steps),
    source: { archive },
    after: after.filter((other) => !steps.some((one) => one.name === other)),
    result: job.result ?? (isNeededHere(step, steps) ? 'both' : isRead ? 'provider' : 'here'),
    waitMs: job.waitMs > 0 ? job.waitMs : WAIT_MS,
    volume: withoutDefaultVolume(job),
    notify: job.notify ?? []
  }
}

/** Its data sets. Results of jobs may lie with their providers, and those of maps lie here. */
export function dataOf({ job }: SavedStep, steps: readonly SavedStep[]): NonNullable<SavedStep['job']['data']> {
  return (job.data ?? []).map((set) => {
    const other = jobInAddress(set.path ?? '')
    if (other === undefined) return set
    const { map, output, jobId = other } = steps.find(({ name }) => name === other) ?? {}
    return map === undefined ? { ...set, path: jobAddress(jobId) } : { ...set, path: output, isResult: true }
  })
}
