/** Derives a measurement of a provider's speed from a job that ran there. */
import { MESSAGE_TTL_MS } from '../../limits.ts'
import { ln } from '../../math.ts'
import type { RunTime } from '../../market/run-time.ts'
import type { SeenRun } from '../../market/speeds.ts'
import { EndCause, type ReceiptSignature, type SpeedNote } from '../../messages/messages.ts'
import { type EndedLease, endKey, gangOf, type Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { chosenRules } from '../audience.ts'
import type { JobProgress } from '../state.ts'

/** Steps are counted over at least this time, because reports come at most twice a second. */
const MIN_SAMPLE_MS = 5_000

/**
 * The speed measurement for a job, or undefined if there is none. Multi-node jobs give none, because it is unknown
 * which member waited for which.
 */
export function seenRun(job: Job, progress: JobProgress | undefined): SeenRun | undefined {
  const gang = gangOf(job)
  const { needs } = job.spec
  const [member, ...others] = gang?.members ?? []
  if (gang?.startedAt === undefined || member === undefined || others.length > 0) return undefined
  if (needs.family === undefined || needs.family === '') return undefined
  const row = job.plan.find(({ peer }) => peer === member.peer)
  const stepsPerSecond = progress?.attempt === gang.attempt ? rateOf(progress) : undefined
  const isCompleteRun = job.outcome?.cause === EndCause.succeeded && gang.attempt === 1 && job.endedAt !== undefined
  const runMs = isCompleteRun ? billedRunMs(job.ends[endKey(gang.attempt, member.peer)]) : undefined
  if (stepsPerSecond === undefined && runMs === undefined) return undefined
  return {
    family: needs.family,
    gpu: row?.model ?? '',
    gpus: member.units.length,
    provider: member.peer,
    ...(stepsPerSecond === undefined ? {} : { stepsPerSecond }),
    ...(runMs === undefined ? {} : { runMs }),
    ...(runMs === undefined ? {} : predictionErrorOf(runMs, row?.expected))
  }
}

/**
 * The run time according to the countersigned receipt, because this peer may have been offline. It is at least the
 * billed time, so a provider cannot appear faster than it bills.
 */
function billedRunMs(ended: EndedLease | undefined): number | undefined {
  const receipt = ended?.signature?.body.receipt.body
  if (receipt === undefined) return undefined
  const { startedAt, endedAt, unitMs, units } = receipt
  return Math.max(1, endedAt - startedAt, unitMs / units.length)
}

/** The prediction error in standard deviations. Omitted if the predicted range is empty or has no spread. */
function predictionErrorOf(runMs: number, expected: RunTime | undefined): Pick<SeenRun, 'surprise'> {
  if (expected?.spread === undefined) return {}
  const { ms, leastMs, mostMs, spread } = expected
  const deviation = (ln(mostMs) - ln(leastMs)) / 2 / spread
  return deviation > 0 ? { surprise: (ln(runMs) - ln(ms)) / deviation } : {}
}

/** A speed note about the provider, attached to the countersignature for other requesters to use. */
export function speedNoteFor(transition: Transition, job: Job, provider: string): Pick<ReceiptSignature, 'speed'> {
  // Jobs that are restricted to certain providers (`--only`) issue no note, because the provider shows its notes to
  // other requesters.
  if (chosenRules(job.spec.only).length > 0) return {}
  const run = seenRun(job, transition.state.progress[job.job])
  if (run?.stepsPerSecond === undefined || run.provider !== provider || provider === transition.context.self) return {}
  const { family, gpu, gpus, stepsPerSecond } = run
  const body: SpeedNote = { type: 'speedNote', provider, family, gpu, gpus, stepsPerSecond }
  const { wallMs } = transition.at
  return {
    speed: { from: transition.context.self, issuedAt: wallMs, expiresAt: wallMs + MESSAGE_TTL_MS, body }
  }
}

function rateOf({ timed }: JobProgress): number | undefined {
  if (timed === undefined) return undefined
  const { first, latest } = timed
  const ms = latest.at - first.at
  return ms < MIN_SAMPLE_MS || latest.step <= first.step ? undefined : ((latest.step - first.step) * 1_000) / ms
}
