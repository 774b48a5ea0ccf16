/** `swarm job extend`: gives a queued job a longer wait, or a running job a longer time limit. */
import { hasSlurmSignal } from '../../../../protocol/fit/features.ts'
import type { JobId, TermLimit } from '../../../../protocol/messages/messages.ts'
import { nameOf } from '../../../../protocol/requester/attempt.ts'
import { gangOf, type Job, termOf } from '../../../../protocol/requester/job.ts'
import { JobState } from '../../../../protocol/requester/job-states.ts'
import { termObstacle, type TermObstacle, unansweredMembers } from '../../../../protocol/requester/running/term.ts'
import { liveOf, type RequesterState } from '../../../../protocol/requester/state.ts'
import { extensionObstacle } from '../../../../protocol/requester/waiting.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { formatDuration, MINUTE_MS } from '../../../core/text/duration.ts'
import type { NodeParts } from '../parts.ts'

/** How long a request waits for the members' answers. The node keeps asking after that. */
const ANSWERS_MS = 15_000

const WAIT_OBSTACLES = {
  'not-queued': 'is no longer queued; to let it run longer, use --max-time',
  deferred: 'still waits for other jobs, and its --wait starts after them; extend it then',
  workload: 'belongs to a service, map or study, which decides how long it waits; `swarm ps` shows which'
}

const TERM_LIMITS: Readonly<Record<TermLimit['by'], string>> = {
  'max-term': 'allows no longer jobs',
  network: "applies the network's longest time, which an admin raises with `swarm network limit --max-time TIME`",
  hours: 'is not offered for that long',
  reservation: 'has reserved its GPUs or CPUs for a queued job',
  'strangers-share': 'runs it ahead of its queue, as a short job'
}

export async function extendWait({ interpreter }: NodeParts, id: JobId, waitMs: number): Promise<void> {
  const job = unendedJob(interpreter.state.requester, id, `--wait ${formatDuration(waitMs)}`)
  const obstacle = extensionObstacle(job)
  if (obstacle !== undefined) throw new NodeError(NodeErrorCode.notQueued, `job ${id} ${WAIT_OBSTACLES[obstacle]}`)
  interpreter.input({ type: 'command', command: { type: 'extendWait', job: id, waitMs } })
  await interpreter.written()
}

/** Resolves once all members have agreed. A job that has this limit already stays as it is. */
export async function extendTerm({ interpreter, waiters }: NodeParts, id: JobId, termMs: number): Promise<void> {
  const job = unendedJob(interpreter.state.requester, id, `--max-time ${formatDuration(termMs)}`)
  if (termOf(job) === termMs) return
  const obstacle = termObstacle(job, termMs)
  if (obstacle !== undefined) throw notExtended(job, obstacleText(job, obstacle, termMs))
  if (hasSlurmSignal(job.spec.command))
    throw notExtended(job, `its script's signal would still come before the old limit; ${runAgain(job, termMs)}`)
  interpreter.input({ type: 'command', command: { type: 'extendTerm', job: id, termMs } })
  await interpreter.written()
  const deadline = AbortSignal.timeout(ANSWERS_MS)
  try {
    await waiters.until(({ requester }) => isExtended(requester, job, termMs) || undefined, deadline)
  } catch (error) {
    throw error === deadline.reason ? unconfirmed(interpreter.state.requester, job) : error
  }
  await interpreter.written()
}

function unendedJob({ jobs }: RequesterState, id: JobId, flag: string): Job {
  const job = jobs[id]
  if (job !== undefined && job.state !== JobState.ended) return job
  const message = `job ${id} has already ended; to run it again: swarm job again ${id} ${flag}`
  throw new NodeError(NodeErrorCode.jobNotRunning, message)
}

/** Throws if a member has refused, or the attempt is over. */
function isExtended(state: RequesterState, asked: Job, termMs: number): boolean {
  const job = state.jobs[asked.job] ?? asked
  if (termOf(job) >= termMs) return true
  const { termRefusal } = liveOf(state, job.job)
  if (termRefusal !== undefined) throw notExtended(job, refusalText(job, termRefusal))
  if (job.state === JobState.running && job.attempt === asked.attempt) return false
  throw notExtended(job, `it stopped running before its providers had agreed; see \`swarm job show ${job.job}\``)
}

function refusalText(job: Job, { peer, by, longestMs }: TermLimit & { peer: string }): string {
  const cause = `${nameOf(job, peer)} ${TERM_LIMITS[by] ?? 'refuses'}`
  const possibleMs = Math.floor(longestMs / MINUTE_MS) * MINUTE_MS
  return possibleMs > termOf(job)
    ? `${cause}; the most that it gives: swarm job extend ${job.job} --max-time ${formatDuration(possibleMs)}`
    : `${cause}; let the program save its work before then`
}

function obstacleText(job: Job, obstacle: TermObstacle, termMs: number): string {
  switch (obstacle) {
    case 'not-started':
      return 'it is not running yet; repeat this command when it runs'
    case 'ending':
      return `it is already ending; ${runAgain(job, termMs)}`
    case 'paid':
      return `it costs money, and its cost was agreed for that limit; ${runAgain(job, termMs)}`
    case 'not-longer':
      return 'a limit can only be raised; --max-time is the whole time from its start, not the time to add'
  }
}

function runAgain({ job }: Job, termMs: number): string {
  return `to run it again with more time: swarm job again ${job} --max-time ${formatDuration(termMs)}`
}

function notExtended(job: Job, reason: string): NodeError {
  const message = `job ${job.job} keeps its time limit of ${formatDuration(termOf(job))}: ${reason}`
  return new NodeError(NodeErrorCode.notExtended, message)
}

function unconfirmed(state: RequesterState, asked: Job): NodeError {
  const job = state.jobs[asked.job] ?? asked
  const gang = gangOf(job)
  const silent = gang === undefined ? [] : unansweredMembers(liveOf(state, job.job), gang)
  const names = silent.map(({ name }) => name).join(', ')
  return notExtended(
    job,
    `no answer from ${names} yet; this node keeps asking, and \`swarm job show ${job.job}\` has the limit in force`
  )
}
