/** What a job has shown about the speed of its provider. */
import { MESSAGE_TTL_MS } from '../../limits.ts'
import { unitsPerNode } from '../../market/bid.ts'
import { ln } from '../../math.ts'
import type { RunTime } from '../../market/run-time.ts'
import type { SeenRun } from '../../market/speeds.ts'
import { EndCause, type ReceiptSignature, type SpeedNote } from '../../messages/messages.ts'
import { type EndedLease, endKey, gangOf, type Job } from '../job.ts'
import type { Turn } from '../turn.ts'
import type { JobProgress } from '../state.ts'

/** Steps are counted over at least this time, because reports come at most twice a second. */
const LEAST_MS = 5_000

/**
 * Undefined if the job shows nothing. Jobs on several providers do not: who waited for whom cannot be seen from here.
 */
export function seenRun(job: Job, progress: JobProgress | undefined): SeenRun | undefined {
  const gang = gangOf(job)
  const { needs } = job.spec
  const [member, ...others] = gang?.members ?? []
  if (gang?.startedAt === undefined || member === undefined || others.length > 0) return undefined
  if (needs.family === undefined || needs.family === '') return undefined
  const row = job.plan.find(({ peer }) => peer === member.peer)
  const stepsPerSecond = progress?.attempt === gang.attempt ? rateOf(progress) : undefined
  const isWhole = job.outcome?.cause === EndCause.succeeded && gang.attempt === 1 && job.endedAt !== undefined
  const runMs = isWhole ? billedRunMs(job.ends[endKey(gang.attempt, member.peer)]) : undefined
  if (stepsPerSecond === undefined && runMs === undefined) return undefined
  return {
    family: needs.family,
    gpu: row?.model ?? '',
    gpus: unitsPerNode(needs),
    provider: member.peer,
    ...(stepsPerSecond === undefined ? {} : { stepsPerSecond }),
    ...(runMs === undefined ? {} : { runMs }),
    ...(runMs === undefined ? {} : surpriseOf(runMs, row?.expected))
  }
}

/**
 * From Started to the end of the program, by the receipt that this peer has signed, because it may have been away itself.
 * No provider can seem faster than the time that it bills.
 */
function billedRunMs(ended: EndedLease | undefined): number | undefined {
  const receipt = ended?.signature?.body.receipt.body
  if (receipt === undefined) return undefined
  const { startedAt, endedAt, unitMs, units } = receipt
  return Math.max(1, endedAt - startedAt, unitMs / units.length)
}

/** Nothing if the range says nothing about its standard deviation: it has no width, or is from an older version. */
function surpriseOf(runMs: number, expected: RunTime | undefined): Pick<SeenRun, 'surprise'> {
  if (expected?.spread === undefined) return {}
  const { ms, leastMs, mostMs, spread } = expected
  const deviation = (ln(mostMs) - ln(leastMs)) / 2 / spread
  return deviation > 0 ? { surprise: (ln(runMs) - ln(ms)) / deviation } : {}
}

/** What this peer says about the provider's speed. It goes with the signature under the receipt, for others to learn from. */
export function speedNoteFor(turn: Turn, job: Job, provider: string): Pick<ReceiptSignature, 'speed'> {
  // The provider shows its notes to other requesters.
  if (job.spec.only !== undefined) return {}
  const run = seenRun(job, turn.state.progress[job.job])
  if (run?.stepsPerSecond === undefined || run.provider !== provider || provider === turn.context.self) return {}
  const { family, gpu, gpus, stepsPerSecond } = run
  const body: SpeedNote = { type: 'speedNote', provider, family, gpu, gpus, stepsPerSecond }
  const { wallMs } = turn.at
  return {
    speed: { from: turn.context.self, issuedAt: wallMs, expiresAt: wallMs + MESSAGE_TTL_MS, body }
  }
}

function rateOf({ timed }: JobProgress): number | undefined {
  if (timed === undefined) return undefined
  const { first, latest } = timed
  const ms = latest.at - first.at
  return ms < LEAST_MS || latest.step <= first.step ? undefined : ((latest.step - first.step) * 1_000) / ms
}
