/** Messages about what happens to a node's own jobs when it stops. */
import type { NodeStatus } from '../../jobs/node.ts'

export function paidJobsWarning(paidJobs: readonly string[]): string {
  return `paid jobs end within a minute after this node stops, whatever their --grace: ${paidJobs.join(', ')}`
}

/** The active jobs that survive a restart of this node: those that are neither paid nor hosted here. */
export function continuingJobs({ activeJobs, paidJobs }: NodeStatus, hosted: ReadonlyArray<{ job: string }>): string[] {
  return activeJobs.filter((job) => !paidJobs.includes(job) && !hosted.some((each) => each.job === job))
}

/** The `continuingJobs` that already have providers, and so keep running while the node is stopped. */
export function placedJobs(status: NodeStatus, hosted: ReadonlyArray<{ job: string }>): string[] {
  return continuingJobs(status, hosted).filter((job) => !status.waitingJobs.includes(job))
}

export function waitingJobsNote(waitingJobs: readonly string[]): string {
  return `these jobs have no provider yet, and start only once the node runs again: ${waitingJobs.join(', ')}`
}
