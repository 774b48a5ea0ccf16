/**
 * A DHT lookup policy that does not wait for slow peers. Usage in a scenario: `modules: { lookup:
 * modules/optimistic-lookup.ts }`
 *
 * ProbeLab's "Optimistic Provide" (INFOCOM 2024) treats a record as published once 15 of 20 peers have it. Here a
 * lookup ends once that fraction of the closest peers has responded. Publishing in IPFS then takes seconds instead of
 * tens of seconds.
 */
import type { LookupRules } from '../../sim/scenario/modules.ts'

/** The fraction of the k closest peers that must respond. */
const QUORUM_FRACTION = 0.75

/** Creates the rules for one run. */
export function lookup(): LookupRules {
  return {
    next({ candidates, waiting, alpha, k }) {
      const closest = candidates.filter(({ state }) => state !== 'failed').slice(0, k)
      const answered = closest.filter(({ state }) => state === 'answered').length
      if (answered > 0 && answered >= QUORUM_FRACTION * closest.length) return 'end'
      const next = closest.find(({ state }) => state === 'new')
      return next === undefined || waiting >= alpha ? 'wait' : candidates.indexOf(next)
    }
  }
}
