/** `swarm provider reclaim`: finds the owner's queued job and makes room for it, or says why not. */
import { ownQueuedJobs, planReclaim, type ReclaimProblem } from '../../../protocol/provider/reclaim/reclaim.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { Clock } from '../../core/clock.ts'

/** The owner's job, and the guests' jobs that stop for it. */
export interface Reclaimed {
  job: string
  ending: string[]
}

interface Parts {
  interpreter: { readonly state: PeerState; input: (input: Input) => void }
  waiters: { until: (find: () => unknown, signal: AbortSignal) => Promise<unknown> }
  self: string
  clock: Clock
}

/** A job that was submitted just now needs a moment to reach the queue. */
const QUEUED_WITHIN_MS = 3_000

const PROBLEMS: Record<ReclaimProblem, string> = {
  closed: 'this machine accepts no jobs now, not even yours; `swarm status` says why',
  multiNode: 'your job also needs other machines; to stop a guest anyway: swarm provider end JOB',
  noRoom: 'your job would not fit even without guests; `swarm status` shows what uses this machine'
}

export async function reclaimFor({ interpreter, waiters, self, clock }: Parts, name = ''): Promise<Reclaimed> {
  const isNamed = (job: string): boolean =>
    job.startsWith(name) || interpreter.state.requester.jobs[job]?.spec.name === name
  const queued = () => ownQueuedJobs(interpreter.state.provider, self).filter(({ job }) => isNamed(job))
  await waiters.until(() => queued()[0], AbortSignal.timeout(QUEUED_WITHIN_MS)).catch(() => {})
  const [entry, ...others] = queued()
  if (entry === undefined)
    throw refusal(
      `no job of yours${name && ` with the name or ID ${name}`} is queued at this machine; queue one that fits it with \`swarm run --wait 1h\``
    )
  const { job } = entry
  if (others.length > 0)
    throw refusal(`several of your jobs are queued; name one of ${job}, ${others.map((each) => each.job).join(', ')}`)
  const plan = planReclaim(interpreter.state.provider, self, entry, clock.wallMs())
  if (typeof plan === 'string') throw refusal(PROBLEMS[plan])
  interpreter.input({ type: 'command', command: { type: 'reclaim', job } })
  return { job, ending: plan.guests.map((guest) => guest.job) }
}

function refusal(why: string): NodeError {
  return new NodeError(NodeErrorCode.reclaimRefused, `nobody was stopped: ${why}`)
}
