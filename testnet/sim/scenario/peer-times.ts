/**
 * Measured response and failure times of individual peers. Without them, an online peer responds in one round trip, and
 * an offline peer costs one timeout.
 */
import type { Stream } from '../math/random.ts'

/** Points of a CDF: a cumulative fraction, and the value in ms. Both ascend, and the last fraction is 1. */
export type Quantiles = ReadonlyArray<readonly [part: number, ms: number]>

/** The timing distributions of the peers in a DHT. */
export interface PeerTimes {
  /**
   * For peers that always respond: the time from a lookup's first contact attempt to the response, including the dial.
   */
  steadyMs: Quantiles
  /** The same as `steadyMs`, for peers that are only sometimes online. */
  answerMs: Quantiles
  /** The time from the first contact attempt until the lookup gives up on the peer. */
  failMs: Quantiles
  /** The time to send a record to a peer that has responded before. */
  storeMs: Quantiles
  /** The time until sending a record fails, for a peer that has not responded. */
  storeFailMs: Quantiles
}

/** The timing distributions of peers that a client queries repeatedly. */
export interface ConnectionTimes {
  /** The response time of an already connected peer. */
  connectedMs: Quantiles
  /** The time until a peer closes a connection. */
  openMs: Quantiles
}

/**
 * IPFS in November 2021: 1,140 publications from Germany within 23 h, with every dial and request recorded
 * (github.com/dennis-tra/optimistic-provide, folder `data` at commit 6e4a91d). Runs in which the machine had too many
 * open files are excluded. Peers that were queried over 8 h or more are split into two groups: 4,261 always responded,
 * and 980 sometimes did. Most failures take the 5 s of a TCP dial; some peers have several addresses, which are tried
 * in sequence.
 */
export const IPFS_2021_TIMES: PeerTimes = {
  steadyMs: [
    [0, 1],
    [0.05, 24],
    [0.1, 43],
    [0.2, 98],
    [0.3, 185],
    [0.4, 425],
    [0.5, 619],
    [0.6, 925],
    [0.7, 1_177],
    [0.8, 1_448],
    [0.9, 1_665],
    [0.95, 2_293],
    [0.98, 5_946],
    [0.99, 14_842],
    [0.995, 21_506],
    [1, 60_000]
  ],
  answerMs: [
    [0, 4],
    [0.05, 143],
    [0.1, 229],
    [0.2, 504],
    [0.3, 850],
    [0.4, 1_102],
    [0.5, 1_265],
    [0.6, 1_374],
    [0.7, 1_519],
    [0.8, 1_735],
    [0.9, 3_155],
    [0.95, 8_289],
    [0.98, 25_183],
    [0.99, 43_316],
    [0.995, 48_903],
    [1, 60_000]
  ],
  failMs: [
    [0, 1],
    [0.02, 48],
    [0.05, 427],
    [0.1, 5_000],
    [0.7, 5_095],
    [0.8, 6_931],
    [0.9, 9_419],
    [0.95, 24_660],
    [0.98, 53_585],
    [0.99, 60_478],
    [1, 66_000]
  ],
  storeMs: [
    [0, 0],
    [0.7, 0],
    [0.8, 179],
    [0.9, 1_062],
    [0.95, 1_312],
    [0.98, 1_858],
    [0.99, 3_506],
    [0.995, 8_540],
    [1, 10_000]
  ],
  storeFailMs: [
    [0, 1],
    [0.3, 7],
    [0.4, 5_001],
    [0.9, 5_007],
    [0.95, 10_006],
    [0.98, 60_001],
    [1, 60_004]
  ]
}

/**
 * From the same data set. Like the simulated client, its client never closed connections. Of the peers that it
 * contacted again after 25 s, 45 s and 80 s, 92 %, 65 % and 12 % were still connected.
 */
export const IPFS_2021_CONNECTIONS: ConnectionTimes = {
  connectedMs: [
    [0, 1],
    [0.05, 5],
    [0.1, 12],
    [0.2, 24],
    [0.3, 53],
    [0.4, 99],
    [0.5, 152],
    [0.6, 189],
    [0.7, 221],
    [0.8, 256],
    [0.9, 319],
    [0.95, 526],
    [0.98, 1_365],
    [0.99, 3_302],
    [0.995, 5_212],
    [1, 10_000]
  ],
  openMs: [
    [0, 5_000],
    [0.03, 15_000],
    [0.08, 25_000],
    [0.17, 35_000],
    [0.35, 45_000],
    [0.48, 55_000],
    [0.68, 67_500],
    [0.88, 82_500],
    [0.9, 105_000],
    [0.93, 150_000],
    [0.95, 240_000],
    [0.97, 2_400_000],
    [1, 7_200_000]
  ]
}

/** Samples a duration in integer ms, interpolating linearly between quantiles. */
export function drawMs(quantiles: Quantiles, stream: Stream): number {
  const fraction = stream.uniform()
  let index = 1
  while (index < quantiles.length - 1 && (quantiles[index] as readonly [number, number])[0] < fraction) index++
  const [fromFraction, from] = quantiles[index - 1] as readonly [number, number]
  const [toFraction, to] = quantiles[index] as readonly [number, number]
  return Math.round(from + ((fraction - fromFraction) / (toFraction - fromFraction)) * (to - from))
}
