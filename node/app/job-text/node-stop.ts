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

/** Those of `continuingJobs` that have providers, and so also go on while the node stays off. */
export function placedJobs(status: NodeStatus, hosted: ReadonlyArray<{ job: string }>): string[] {
  return continuingJobs(status, hosted).filter((job) => status.waitingJobs?.includes(job) !== true)
}

export function waitingJobsNote(waitingJobs: readonly string[]): string {
  return `these jobs have no provider yet, and start only once the node runs again: ${waitingJobs.join(', ')}`
}
