/**
 * The populations and workloads of the simulated `reputation_*` markets. A `giver` contributes a GPU, a `rider` (free
 * rider) only consumes, a `fake` is a Sybil identity, and a `newcomer` joins later with no reputation.
 */

export type Kind = 'giver' | 'rider' | 'fake' | 'newcomer'

export interface ReputationWorld {
  /** The number of peers of each kind. Contributors come first, and have one GPU each. */
  counts: ReadonlyArray<readonly [kind: Kind, count: number]>
  /**
   * The number of IP networks across which one attacker spreads the Sybil identities. These always have a request
   * queued.
   */
  fakeNetworks: number
  /**
   * The mean time for which a contributor's GPU is online, and then offline. If `offlineMs` is 0, it is always online.
   */
  onlineMs: number
  offlineMs: number
  /** The number of runs that a peer requests at once. */
  batch: number
  meanRunMs: number
  /** The maximum duration of a run. */
  mostRunMs: number
  /** Whether free riders request their next run as soon as one starts, as Sybil identities do. */
  ridersAlwaysAsk: boolean
}

const HOUR_MS = 3_600_000

export const LARGE_WORLD: ReputationWorld = {
  counts: [
    ['giver', 150],
    ['rider', 250],
    ['fake', 100],
    ['newcomer', 60]
  ],
  fakeNetworks: 10,
  onlineMs: 8 * HOUR_MS,
  offlineMs: 4 * HOUR_MS,
  batch: 8,
  meanRunMs: HOUR_MS,
  mostRunMs: 4 * HOUR_MS,
  ridersAlwaysAsk: false
}

/** Small enough to simulate with the full protocol. */
export const SMALL_WORLD: ReputationWorld = {
  counts: [
    ['giver', 20],
    ['rider', 26],
    ['fake', 10],
    ['newcomer', 8]
  ],
  fakeNetworks: 1,
  onlineMs: HOUR_MS,
  offlineMs: 0,
  batch: 4,
  meanRunMs: HOUR_MS / 2,
  mostRunMs: 2 * HOUR_MS,
  ridersAlwaysAsk: true
}

/** The kind of each peer, indexed by peer number. */
export function kindsIn({ counts }: ReputationWorld, onlyGivers = false): Kind[] {
  return counts.flatMap(([kind, count]) =>
    onlyGivers && kind !== 'giver' ? [] : Array.from({ length: count }, () => kind)
  )
}
