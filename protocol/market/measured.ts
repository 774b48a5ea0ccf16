/**
 * Checks a GPU's measured speed against its claimed model. The benchmark is a simple matrix multiplication, which
 * reaches a model-dependent fraction of the published speed. So only implausibly slow results count against a provider.
 */
import { publishedTeraflops } from './gpu-speeds.ts'

/**
 * - `fits`: plausible for its model
 * - `slow`: consistently too slow for its model
 * - `busy`: slow and erratic, so something else is using it
 * - `unknown`: the model has no published speed
 */
export type SpeedVerdict = 'fits' | 'slow' | 'busy' | 'unknown'

/** The lowest fraction of the published speed that the benchmark reaches on an idle GPU at half power. */
const MIN_SHARE = 0.02
/** On an idle GPU, the best and worst measurements differ by less than this factor. */
const STEADY = 1.5

/** @param teraflops one value per measurement */
export function judgeSpeed(model: string, teraflops: readonly number[]): SpeedVerdict {
  const published = publishedTeraflops(model)
  if (published === undefined || teraflops.length === 0) return 'unknown'
  const [best, worst] = [Math.max(...teraflops), Math.min(...teraflops)]
  if (best >= published * MIN_SHARE) return 'fits'
  return best >= worst * STEADY ? 'busy' : 'slow'
}
