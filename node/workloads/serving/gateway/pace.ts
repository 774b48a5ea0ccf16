/**
 * Measures a replica's latency by concurrency. Some engines serve fifty requests as fast as one, and others serve them
 * sequentially. Engines do not report which, so it is measured from batch requests.
 */

/** Concurrency is bucketed into levels by powers of two, up to 2 ** 10. */
const LEVELS = 11
/** The starting level of a batch that has a replica to itself: 16 concurrent requests. */
const START_LEVEL = 4
/** Doubling the concurrency must raise throughput by this factor. Otherwise the requests just queue in the engine. */
const MIN_THROUGHPUT_GAIN = 1.1
/** The factor by which a batch may slow down interactive requests. */
const MAX_SLOWDOWN = 1.1
/**
 * After each response, the samples of higher levels decay by this factor, so that they are eventually measured again.
 */
const DECAY_FACTOR = 0.995

/** The decayed totals of the responses at one concurrency level. `answers` is their count. */
interface Level {
  answers: number
  tookMs: number
  tokens: number
}

/** The latency profile of one replica. */
export class Pace {
  readonly #levels: Level[] = Array.from({ length: LEVELS }, () => ({ answers: 0, tookMs: 0, tokens: 0 }))

  /**
   * Records a response.
   * @param concurrency the average concurrency during the request
   * @param tokens its token count, since long responses take longer
   */
  record(concurrency: number, tookMs: number, tokens: number): void {
    const levelIndex = levelOf(concurrency)
    const level = this.#levels[levelIndex] as Level
    if (level.answers >= 8 * minSamples(levelIndex)) decay(level, 0.5)
    level.answers += 1
    level.tookMs += tookMs
    level.tokens += Math.max(1, tokens)
    for (const higherLevel of this.#levels.slice(levelIndex + 1)) decay(higherLevel, DECAY_FACTOR)
  }

  /** The concurrency with the best throughput. */
  get bestConcurrency(): number {
    for (let levelIndex = START_LEVEL; levelIndex < LEVELS; levelIndex++) {
      const lowerLevelMsPerToken = this.#msPerToken(levelIndex - 1)
      const msPerToken = this.#msPerToken(levelIndex)
      if (msPerToken === undefined) return 2 ** levelIndex
      if (lowerLevelMsPerToken !== undefined && 2 * lowerLevelMsPerToken < MIN_THROUGHPUT_GAIN * msPerToken)
        return 2 ** (levelIndex - 1)
    }
    return 2 ** (LEVELS - 1)
  }

  /** The highest total concurrency, including the interactive requests, at which those are barely slowed down. */
  concurrencyAlongside(interactiveCount: number): number {
    const measuredLevels = this.#levels.flatMap((_, levelIndex) =>
      this.#msPerToken(levelIndex) === undefined ? [] : [levelIndex]
    )
    const baseLevel =
      measuredLevels.findLast((levelIndex) => levelIndex <= levelOf(interactiveCount)) ??
      measuredLevels.find((levelIndex) => levelIndex <= levelOf(interactiveCount + 1))
    if (baseLevel === undefined) return interactiveCount + 1
    const maxMsPerToken = MAX_SLOWDOWN * (this.#msPerToken(baseLevel) as number)
    for (let levelIndex = baseLevel + 1; levelIndex < LEVELS; levelIndex++) {
      const msPerToken = this.#msPerToken(levelIndex)
      if (msPerToken === undefined) return 2 ** levelIndex
      if (msPerToken > maxMsPerToken) return 2 ** (levelIndex - 1)
    }
    return 2 ** (LEVELS - 1)
  }

  /** Returns undefined until the level has enough samples. */
  #msPerToken(levelIndex: number): number | undefined {
    const { answers, tookMs, tokens } = this.#levels[levelIndex] as Level
    return answers < minSamples(levelIndex) ? undefined : tookMs / tokens
  }
}

function levelOf(concurrency: number): number {
  return Math.min(LEVELS - 1, Math.round(Math.log2(Math.max(1, concurrency))))
}

/** The number of samples needed for an estimate at this level. */
function minSamples(levelIndex: number): number {
  return Math.max(4, 2 ** (levelIndex - 2))
}

function decay(level: Level, factor: number): void {
  level.answers *= factor
  level.tookMs *= factor
  level.tokens *= factor
}
