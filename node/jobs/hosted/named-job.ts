/** `swarm provider end`: finds the job on this machine that the owner means by an ID or a name from the queue. */
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { Meaning } from '../people/names.ts'

export interface HostedJob {
  job: JobId
  requester: PeerId
  state: 'running' | 'queued'
  /** The name of a job that this node submitted. */
  ownName?: string | undefined
  /** The machine that the requester works for, if it is a deputy. Otherwise the requester. */
  user: PeerId
}

const MAX_CHOICES = 5

/**
 * Anybody can claim any name, so such a name never selects a job. It only leads to the command that does.
 * @param meaning whom `text` names
 * @throws NodeError with the code `jobUnknown`
 */
export function findHostedJob(text: string, jobs: readonly HostedJob[], meaning: Meaning | undefined): HostedJob {
  const exact = jobs.find(({ job }) => job === text)
  if (exact !== undefined) return exact
  const isOfUser = ({ requester, user }: HostedJob): boolean =>
    meaning?.peers.some((peer) => peer === requester || peer === user) === true
  const isNamed = ({ job, ownName }: HostedJob): boolean => job.startsWith(text) || ownName === text
  const isVerified = (job: HostedJob): boolean => isNamed(job) || meaning?.by === 'id' || meaning?.by === 'person'
  const matches = jobs
    .filter((each) => isNamed(each) || isOfUser(each))
    .filter(({ job }, index, all) => all.findIndex((each) => each.job === job) === index)
  const [first] = matches
  if (first === undefined)
    throw new NodeError(
      NodeErrorCode.jobUnknown,
      `no job ${text} is running here or queued here; \`swarm queue\` lists the jobs that are`
    )
  if (matches.length === 1 && isVerified(first)) return first
  const problem = matches.every(isVerified) ? `${text} matches several jobs` : `the name ${text} is not verified`
  const choices = matches
    .slice(0, MAX_CHOICES)
    .map(({ job, requester, state }) => `for the ${state} job of ${requester}, run: swarm provider end ${job}`)
  const more = matches.length > MAX_CHOICES ? ['`swarm queue` lists the others'] : []
  throw new NodeError(NodeErrorCode.jobUnknown, [`${problem}, so nothing was ended`, ...choices, ...more].join('; '))
}
