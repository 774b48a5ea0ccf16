/** SSH host names for a job's providers: `train.swarm`, or `rank1.train.swarm` for a specific rank. */

/** Without a rank, the host name refers to the lead member. */
export function sshHost(job: string, rank?: number): string {
  return `${rank === undefined ? '' : `rank${rank}.`}${job}.swarm`
}

/** Parses such a host name. Any other text is treated as a job's ID or name. */
export function parseHost(text: string): { job: string; rank?: string } {
  const [, rank, job] = /^(?:rank(\d+)\.)?(.+)\.swarm$/.exec(text) ?? []
  if (job === undefined) return { job: text }
  return rank === undefined ? { job } : { job, rank }
}
