/** What happens to a node's own jobs when it stops. */
import type { NodeStatus } from '../../jobs/node.ts'

export function paidJobsWarning(paidJobs: readonly string[]): string {
  return `paid jobs end within a minute after this node stops, whatever their --grace: ${paidJobs.join(', ')}`
}

/** The jobs that need the node neither to pay for them nor to run them. */
export function continuingJobs(
  { activeJobs, paidJobs = [] }: NodeStatus,
  hosted: ReadonlyArray<{ job: string }>
): string[] {
  return activeJobs.filter((job) => !paidJobs.includes(job) && !hosted.some((each) => each.job === job))
}
