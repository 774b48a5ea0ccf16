/** Who is in the simulated markets of `reputation_*`, and what they want. */

export type Kind = 'giver' | 'rider' | 'fake' | 'newcomer'

export interface ReputationWorld {
  /** Givers come first. Each has one GPU. */
  counts: ReadonlyArray<readonly [kind: Kind, count: number]>
  /** The fakes belong to one attacker, in so many networks, and always ask. */
  fakeNetworks: number
  /** How long a giver's GPU is there, and then away; 0: always there. */
  onlineMs: number
  offlineMs: number
  /** So many runs are wanted at once. */
  batch: number
  meanRunMs: number
  mostRunMs: number
  /** Riders ask for the next run as soon as one begins, as fakes do. */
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

/** Small enough for the whole protocol. */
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

/** The kinds of all peers, by their numbers. */
export function kindsIn({ counts }: ReputationWorld, onlyGivers = false): Kind[] {
  return counts.flatMap(([kind, count]) =>
    onlyGivers && kind !== 'giver' ? [] : Array.from({ length: count }, () => kind)
  )
}
