/** What happens to a node's own jobs when it stops. */

export function paidJobsWarning(paidJobs: readonly string[]): string {
  return `paid jobs end within a minute after this node stops, whatever their --grace: ${paidJobs.join(', ')}`
}

/** The jobs that do not need the node to pay for them. */
export function continuingJobs({
  activeJobs,
  paidJobs = []
}: {
  activeJobs: string[]
  paidJobs?: string[] | undefined
}): string[] {
  return activeJobs.filter((job) => !paidJobs.includes(job))
}
