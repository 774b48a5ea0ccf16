/** Checks that a raised time limit holds. */
import { EndCause } from '../messages/messages.ts'
import { leaseOf, type Report, type Rule } from './rule.ts'

/** Allows for a provider's clock that runs faster than the requester's. */
const MIN_CLOCK_RATE = 0.999

/** I23: an attempt whose term was raised does not end for its term before the new one is over. */
export function createTermRule(report: Report): Rule {
  const committedAt = new Map<string, number>()
  const extended = new Map<string, { termMs: number; at: number }>()
  return {
    see({ line, at }) {
      const attempt = leaseOf(line)
      if (line.event === 'job:committed') committedAt.set(attempt, line.t)
      if (line.event === 'job:term-extended') extended.set(attempt, { termMs: Number(line['termMs']), at })
      const term = extended.get(attempt)
      if (line.event !== 'job:ended' || line['cause'] !== EndCause.termOver || term === undefined) return
      const ranMs = line.t - (committedAt.get(attempt) ?? -Infinity)
      if (ranMs < term.termMs * MIN_CLOCK_RATE)
        report('I23', `${attempt} reached its term after ${ranMs} of ${term.termMs} ms`, term.at, at)
    }
  }
}
