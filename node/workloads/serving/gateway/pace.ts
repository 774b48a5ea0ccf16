/**
 * How quickly a replica answers by how many requests it has at one time. Some engines answer fifty together as soon as one, and
 * others one after the other. Nobody says which, so the lines of batches are the measure.
 */

/** Requests at one time are told apart by powers of two, up to 2 ** 10. */
const LEVELS = 11
/** Where a batch begins that has a replica for itself: 16. */
const FIRST = 4
/** Twice as many requests have to bring so much more, or they only wait in the engine. */
const WORTH = 1.1
/** People may wait so much longer because of a batch. */
const SLOWER = 1.1
/** After each answer, what is known of more requests at one time fades by this, so that it is measured again. */
const FADING = 0.995

interface Level {
  answers: number
  tookMs: number
  tokens: number
}

export class Pace {
  readonly #levels: Level[] = Array.from({ length: LEVELS }, () => ({ answers: 0, tookMs: 0, tokens: 0 }))

  /**
   * Counts an answer.
   * @param together how many requests there were at one time, on average
   * @param tokens that it had, since long answers take longer
   */
  note(together: number, tookMs: number, tokens: number): void {
    const at = levelOf(together)
    const level = this.#levels[at] as Level
    if (level.answers >= 8 * leastAnswers(at)) fade(level, 0.5)
    level.answers += 1
    level.tookMs += tookMs
    level.tokens += Math.max(1, tokens)
    for (const more of this.#levels.slice(at + 1)) fade(more, FADING)
  }

  /** How many requests at one time are answered the soonest altogether. */
  get most(): number {
    for (let at = FIRST; at < LEVELS; at++) {
      const beforeMs = this.#msPerToken(at - 1)
      const tookMs = this.#msPerToken(at)
      if (tookMs === undefined) return 2 ** at
      if (beforeMs !== undefined && 2 * beforeMs < WORTH * tookMs) return 2 ** (at - 1)
    }
    return 2 ** (LEVELS - 1)
  }

  /** How many requests there may be at one time, with those of people, so that these hardly wait any longer. */
  beside(people: number): number {
    const known = this.#levels.flatMap((_, at) => (this.#msPerToken(at) === undefined ? [] : [at]))
    const base = known.findLast((at) => at <= levelOf(people)) ?? known.find((at) => at <= levelOf(people + 1))
    if (base === undefined) return people + 1
    const mostMs = SLOWER * (this.#msPerToken(base) as number)
    for (let at = base + 1; at < LEVELS; at++) {
      const tookMs = this.#msPerToken(at)
      if (tookMs === undefined) return 2 ** at
      if (tookMs > mostMs) return 2 ** (at - 1)
    }
    return 2 ** (LEVELS - 1)
  }

  /** Undefined as long as there were too few answers. */
  #msPerToken(at: number): number | undefined {
    const { answers, tookMs, tokens } = this.#levels[at] as Level
    return answers < leastAnswers(at) ? undefined : tookMs / tokens
  }
}

function levelOf(together: number): number {
  return Math.min(LEVELS - 1, Math.round(Math.log2(Math.max(1, together))))
}

/** How many answers say enough. */
function leastAnswers(at: number): number {
  return Math.max(4, 2 ** (at - 2))
}

function fade(level: Level, by: number): void {
  level.answers *= by
  level.tookMs *= by
  level.tokens *= by
}
