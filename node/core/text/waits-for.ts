/** Names the jobs that another job waits for. */
import type { AwaitedJob } from '../../../protocol/job-spec.ts'

/** `prepare (j-1f…), tokenize (j-9c…)` */
export function awaitedText(jobs: readonly AwaitedJob[]): string {
  return jobs.map(({ job, name }) => `${name} (${job})`).join(', ')
}

export function waitsForText(jobs: readonly AwaitedJob[]): string {
  return `waiting for ${awaitedText(jobs)}`
}
