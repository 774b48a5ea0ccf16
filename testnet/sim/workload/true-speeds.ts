/**
 * Ground-truth program speeds by family, GPU model and provider. Only the simulator knows them: requesters rely on data
 * sheets and on past runs. Programs of one family do the same kind of work.
 */
import { gpuClass } from '../../../protocol/fit/gpu-models.ts'
import { exp, ln } from '../../../protocol/math.ts'
import { publishedLogSpeed } from '../../../protocol/market/gpu-speeds.ts'
import type { Stream } from '../math/random.ts'
import type { FamilySpec, SpeedsSpec } from '../scenario/speeds-spec.ts'

/**
 * A random family's speed is the data sheet speed raised to a random exponent up to this value. Some programs are
 * hardly faster on a better GPU, and others gain more than expected. Published benchmarks show a V100 at 0.7 to 12
 * times the speed of a K80.
 */
const MAX_SCALING_EXPONENT = 1.8
/** The residual variation for each pair of family and GPU, as the standard deviation of the logarithm. */
const PAIR_SPREAD = 0.2

/** The true speeds of one run. Speed 1 is that of a V100 by its data sheet. */
export class TrueSpeeds {
  /** Names of the families. */
  readonly families: readonly string[]
  readonly #models: readonly string[]
  /** Log speeds by family, then by GPU model. */
  readonly #familyLogSpeeds: ReadonlyArray<ReadonlyMap<string, number>>
  readonly #providerLogSpeeds: Float64Array

  /** @param models the GPU model of each node; empty for a node without one */
  constructor({ families, providerSpread }: Omit<SpeedsSpec, 'learns'>, models: readonly string[], stream: Stream) {
    this.#models = models
    const distinctModels = [...new Set(models)]
    const familySpeeds =
      typeof families === 'number'
        ? Array.from({ length: families }, (_, at) => ({
            name: `family-${at}`,
            logs: randomLogSpeeds(distinctModels, stream)
          }))
        : families.map(({ name, speeds }) => ({ name, logs: listedLogSpeeds(speeds) }))
    this.families = familySpeeds.map(({ name }) => name)
    this.#familyLogSpeeds = familySpeeds.map(({ logs }) => logs)
    this.#providerLogSpeeds = Float64Array.from(models, () => providerSpread * stream.normal())
  }

  /** A family's log speed on a GPU model at an average provider. */
  programLog(family: number, model: string): number {
    return this.#familyLogSpeeds[family]?.get(gpuClass(model)) ?? publishedLogSpeed(model)
  }

  /** The log of a provider's speed relative to the same GPU at an average provider. */
  providerLog(node: number): number {
    return this.#providerLogSpeeds[node] ?? 0
  }

  /** How fast a program of a family runs at a node. */
  of(family: number, node: number): number {
    return exp(this.programLog(family, this.#models[node] ?? '') + this.providerLog(node))
  }

  /** The lowest speed that a family has at any node with a GPU. */
  slowest(family: number): number {
    let minSpeed = Infinity
    for (const [node, model] of this.#models.entries())
      if (model !== '') minSpeed = Math.min(minSpeed, this.of(family, node))
    return minSpeed
  }
}

function randomLogSpeeds(models: readonly string[], stream: Stream): Map<string, number> {
  const exponent = MAX_SCALING_EXPONENT * stream.uniform()
  return new Map(
    models.map((model) => [gpuClass(model), exponent * publishedLogSpeed(model) + PAIR_SPREAD * stream.normal()])
  )
}

function listedLogSpeeds(speeds: FamilySpec['speeds']): Map<string, number> {
  return new Map(Object.entries(speeds).map(([model, speed]) => [gpuClass(model), ln(speed)]))
}
