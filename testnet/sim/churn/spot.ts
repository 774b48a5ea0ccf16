/**
 * Spot capacity: two-phase hyperexponential fits of SkyPilot's traces (NSDI'24), using only the periods that lie
 * entirely within the traces. Times are in hours. Swarm includes only these parameters, because the traces have no
 * licence.
 */
import { type Distribution, hyperexponential } from '../math/distribution.ts'

/** Fits of one pool's uptimes and downtimes, each with its Kolmogorov-Smirnov distance from the traces. */
export interface SpotFit {
  up: Distribution
  down: Distribution
  upDistance: number
  downDistance: number
  /** Sampling interval of the traces in s. */
  gapSeconds: number
}

/** V100 availability over 45 days, 9 zones pooled: 1,884 up periods and 1,886 down periods. */
export const V100_FIT: SpotFit = {
  up: hyperexponential(0.757, 0.65, 11.25),
  down: hyperexponential(0.69, 0.52, 4.64),
  upDistance: 0.072,
  downDistance: 0.075,
  gapSeconds: 195
}

/** Preemption of gangs of 4 V100 hosts, which are lost together: 177 up periods and 177 down periods. */
export const GANG4_FIT: SpotFit = {
  up: hyperexponential(0.653, 1.15, 9.3),
  down: hyperexponential(0.92, 0.77, 20),
  upDistance: 0.038,
  downDistance: 0.11,
  gapSeconds: 300
}

/** One zone of the V100 availability traces. */
export interface SpotZone {
  name: string
  /** The number of up periods in the trace. */
  runs: number
  upMean: number
  upMedian: number
  downMean: number
  availability: number
}

const zone = (
  name: string,
  runs: number,
  upMean: number,
  upMedian: number,
  downMean: number,
  availability: number
): SpotZone => ({ name, runs, upMean, upMedian, downMean, availability })

/** Mean uptimes differ by a factor of 13 between zones, so each zone has its own parameters. */
export const V100_ZONES: readonly SpotZone[] = [
  zone('us-east-1a', 253, 0.72, 0.33, 3.55, 0.167),
  zone('us-east-1d', 293, 1.66, 0.54, 1.87, 0.447),
  zone('us-east-1c', 343, 1.48, 0.49, 1.64, 0.467),
  zone('us-east-1f', 285, 2.18, 0.54, 1.52, 0.591),
  zone('us-east-2b', 174, 4.27, 1.08, 1.91, 0.682),
  zone('us-east-2a', 145, 5.51, 0.87, 1.81, 0.759),
  zone('us-west-2a', 157, 5.76, 1.03, 0.81, 0.883),
  zone('us-west-2c', 141, 6.48, 0.92, 0.84, 0.891),
  zone('us-west-2b', 93, 9.75, 1.25, 1.1, 0.905)
]

/** Probability of the short phase in the pooled fit. It is used for each zone as well. */
const SHORT_PHASE_PROBABILITY = 0.757

/**
 * Fits a two-phase distribution to a given mean and median, for one zone's uptimes.
 * @param shortProbability the probability of the short phase
 */
export function fitMeanAndMedian(
  mean: number,
  median: number,
  shortProbability = SHORT_PHASE_PROBABILITY
): Distribution {
  const make = (shortMean: number): Distribution =>
    hyperexponential(shortProbability, shortMean, (mean - shortProbability * shortMean) / (1 - shortProbability))
  let low = mean * 1e-6
  let high = mean
  // Bisect on the short phase's mean: increasing it raises the median.
  for (let i = 0; i < 60; i++) {
    const shortMean = (low + high) / 2
    if (make(shortMean).cdf(median) > 0.5) low = shortMean
    else high = shortMean
  }
  return make((low + high) / 2)
}
