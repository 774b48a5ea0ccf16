/**
 * Tracks the speed of a running job's members, as reported by the program or measured by their nodes (README, section
 * 9.1).
 */
import { GRACE_MS } from '../limits.ts'
import type { GangPace } from '../market/slow-member.ts'
import type { PeerId, ProgramReport } from '../messages/messages.ts'
import { type Gang, gangOf, type Job, termOf } from './job.ts'
import { elapsedMs } from './phases.ts'
import type { MemberPace } from './state.ts'
import type { Transition } from './transition.ts'
import { isOriginal } from '../messages/roster.ts'

/** Reserved metrics: this rank's compute time for its last step in seconds, and the total number of steps. */
const COMPUTE_METRIC = 'compute_s'
const STEPS_METRIC = 'steps'

/** The window for the median step time. A median ignores slow outliers such as warm-up and evaluation. */
const WINDOW_SIZE = 15
/**
 * Step times that nodes measure include work that only one rank does, such as logging, so only a slowdown of at least
 * this factor counts.
 */
const MEASURED_SLOWDOWN = 1.25

interface Sample {
  step: number
  computeMs: number
  steps?: number
}

/** Records a member's step time from a progress report. */
export function notePace(transition: Transition, job: Job, peer: PeerId, { step, metrics }: ProgramReport): void {
  const { [COMPUTE_METRIC]: seconds = 0, [STEPS_METRIC]: steps = 0 } = metrics
  addSample(transition, job, 'paces', peer, { step, computeMs: seconds * 1_000, steps })
}

/**
 * Records a step time that a node measured. Ignores duplicates: nodes resend a measurement until another step has
 * finished.
 */
export function noteMeasuredPace(transition: Transition, job: Job, peer: PeerId, sample: Sample): void {
  if (sample.step !== transition.live(job.job).measuredPaces[peer]?.last.step)
    addSample(transition, job, 'measuredPaces', peer, sample)
}

function addSample(
  transition: Transition,
  job: Job,
  source: 'paces' | 'measuredPaces',
  peer: PeerId,
  sample: Sample
): void {
  const { step, computeMs, steps = 0 } = sample
  if (!(computeMs > 0 && computeMs < Infinity) || (gangOf(job)?.members.length ?? 0) < 2) return
  const previous = transition.live(job.job)[source][peer]
  const current = { step, elapsedMs: elapsedMs(transition.state, job.job, transition.at.monoMs) }
  const recentMs = [...(previous?.recentMs ?? []), computeMs].slice(-WINDOW_SIZE)
  const pace: MemberPace = {
    recentMs,
    computeMs: recentMs.length < WINDOW_SIZE ? undefined : recentMs.toSorted((a, b) => a - b)[WINDOW_SIZE >> 1],
    first: previous?.first ?? current,
    last: current,
    steps: steps > step && steps < Infinity ? steps : 0
  }
  transition.note(job.job, source, peer, pace)
}

/**
 * The gang's speed and remaining time. Undefined until every remaining member has enough samples. The program's own
 * reports are preferred to the nodes' measurements if they cover all members.
 */
export function gangPace(transition: Transition, job: Job, gang: Gang): GangPace | undefined {
  const { paces, measuredPaces } = transition.live(job.job)
  if (gang.members.filter(isOriginal).every(({ peer }) => peer in paces || gang.lost?.[peer] !== undefined))
    return paceFrom(transition, job, gang, paces)
  const pace = paceFrom(transition, job, gang, measuredPaces)
  const [slowestMs = 0, nextMs = 0] = Object.values(pace?.computeMs ?? {}).sort((a, b) => b - a)
  return slowestMs >= MEASURED_SLOWDOWN * nextMs ? pace : undefined
}

function paceFrom(
  transition: Transition,
  job: Job,
  gang: Gang,
  paces: Readonly<Record<PeerId, MemberPace>>
): GangPace | undefined {
  const computeMs: Record<PeerId, number> = {}
  let slowest: MemberPace | undefined
  // Skip replacements, which follow the training rounds at their own pace.
  for (const { peer } of gang.members.filter(isOriginal)) {
    if (gang.lost?.[peer] !== undefined) continue
    const pace = paces[peer]
    if (pace?.computeMs === undefined) return undefined
    computeMs[peer] = pace.computeMs
    if (pace.computeMs > (slowest?.computeMs ?? 0)) slowest = pace
  }
  if (slowest === undefined || slowest.last.step <= slowest.first.step) return undefined
  const { first, last, steps } = slowest
  const stepMs = (last.elapsedMs - first.elapsedMs) / (last.step - first.step)
  const leftMs = steps > 0 ? (steps - last.step) * stepMs : expectedLeftMs(transition, job)
  const startMs = (gang.startedAt ?? gang.committedAt) - gang.committedAt
  const termLeftMs = termOf(job) - elapsedMs(transition.state, job.job, transition.at.monoMs)
  // After a restart of this node, the first report that it has seen is not the program's first.
  const loadMs = Math.min(first.elapsedMs, gang.firstStepMs ?? Infinity)
  const restartMs = (gang.terms.graceMs ?? GRACE_MS) + startMs + loadMs
  return { computeMs, stepMs, leftMs: Math.min(leftMs, termLeftMs), restartMs }
}

/**
 * Estimates the remaining time from the declared duration. For an overdue program the estimate is the overrun so far,
 * and with no declared duration it is the time already run.
 */
function expectedLeftMs(transition: Transition, { gangs, spec }: Job): number {
  const startedAt = Math.min(...Object.values(gangs).map((gang) => gang.startedAt ?? Infinity))
  return Math.abs(spec.needs.durationMs - Math.max(0, transition.at.wallMs - startedAt))
}
