/** A GPU's advertised speed counts toward reputation only if this peer's own runs confirm it. */
import { publishedLogSpeed } from '../market/gpu-speeds.ts'
import type { SeenRun } from '../market/speeds.ts'
import { exp, ln } from '../math.ts'
import type { PeerId } from '../messages/messages.ts'

/** Measuring at least this fraction confirms the advertised speed, since some programs gain less from a fast GPU. */
const MIN_FRACTION = 0.5

/** A GPU as its provider advertises it. `speed` is relative to the reference GPU. */
export interface AdvertisedGpu {
  provider: PeerId
  gpu: string
  speed: number
}

/**
 * The speed at which a GPU counts. A provider can claim any model, so without a comparable run on another provider the
 * GPU counts at most as the reference GPU. The same cap applies to the GPUs that it is compared with. The least
 * favorable comparison wins, because some of those GPUs may have the same owner.
 */
export function provenSpeed(runs: readonly SeenRun[], { provider, gpu, speed }: AdvertisedGpu): number {
  if (speed <= 1) return speed
  // `by` is set only on runs that another peer reported.
  const ownRuns = runs.filter(({ by }) => by === undefined)
  const others = ownRuns.filter((run) => run.provider !== provider)
  const logSpeeds = ownRuns
    .filter((run) => run.provider === provider && run.gpu === gpu)
    .flatMap((run) => others.flatMap((other) => inferLogSpeed(run, other) ?? []))
  if (logSpeeds.length === 0) return 1
  const proven = exp(Math.min(...logSpeeds))
  return proven >= MIN_FRACTION * speed ? speed : proven
}

/**
 * The logarithm of a run's speed, inferred from another run of the same program. Undefined if they are not comparable.
 */
function inferLogSpeed(run: SeenRun, other: SeenRun): number | undefined {
  if (run.family !== other.family || run.gpus !== other.gpus) return undefined
  const ratio = ratioOf(run.stepsPerSecond, other.stepsPerSecond) ?? ratioOf(other.runMs, run.runMs)
  return ratio === undefined ? undefined : ln(ratio) + Math.min(0, publishedLogSpeed(other.gpu))
}

function ratioOf(a = 0, b = 0): number | undefined {
  return a > 0 && b > 0 && Number.isFinite(a / b) ? a / b : undefined
}
