/**
 * Checks a GPU's measured speed against its claimed model. The benchmark is a simple matrix multiplication, which
 * reaches a model-dependent fraction of the published speed. So only implausibly slow results count against a provider.
 */
import { isGpu } from '../fit/units.ts'
import type { PeerId, UnitOffer } from '../messages/messages.ts'
import type { TrustLimits } from '../payment/policy.ts'
import { publishedTeraflops } from './gpu-speeds.ts'

/**
 * - `fits`: plausible for its model
 * - `slow`: consistently too slow for its model
 * - `busy`: slow and erratic, so something else is using it
 * - `unknown`: the model has no published speed
 */
export type SpeedVerdict = 'fits' | 'slow' | 'busy' | 'unknown'

/** The lowest fraction of the published speed that the benchmark reaches on an idle GPU at half power. */
const MIN_SPEED_FRACTION = 0.02
/** On an idle GPU, the best and worst measurements differ by less than this factor. */
const MAX_IDLE_VARIATION = 1.5

/** @param teraflops one value per measurement */
export function judgeSpeed(model: string, teraflops: readonly number[]): SpeedVerdict {
  const published = publishedTeraflops(model)
  if (published === undefined || teraflops.length === 0) return 'unknown'
  const best = Math.max(...teraflops)
  const worst = Math.min(...teraflops)
  if (best >= published * MIN_SPEED_FRACTION) return 'fits'
  return best >= worst * MAX_IDLE_VARIATION ? 'busy' : 'slow'
}

/**
 * Whether these units pass the benchmark that is required before they are paid for through a payment channel.
 * `pending`: the node has to measure them first.
 */
export function gpuCheck(
  limits: TrustLimits,
  peer: PeerId,
  units: readonly UnitOffer[]
): 'passed' | 'pending' | 'failed' {
  const gpus = units.filter(isGpu)
  const benchmark = limits.gpus === undefined ? 'waived' : limits.gpus[peer]
  if (gpus.length === 0 || benchmark === 'waived') return 'passed'
  if (benchmark === 'failed') return 'failed'
  // A benchmark does not cover additional GPUs, or a faster model, that the provider claims later.
  if (benchmark === undefined || benchmark.count < gpus.length) return 'pending'
  return gpus.some(({ model }) => judgeSpeed(model, [benchmark.teraflops]) === 'slow') ? 'pending' : 'passed'
}
