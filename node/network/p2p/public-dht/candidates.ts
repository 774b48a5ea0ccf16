/** Filters the peer entries from the public DHT, where anyone can fill a key with junk. */

export interface Entry {
  host: string
  port: number
}

/** Limit on new addresses from one DHT node, so that a malicious one cannot crowd out the others. */
const MAX_PER_DHT_NODE = 32

/**
 * Keeps one candidate per IP address, in random order. DHT nodes record the announcer's source address, so a spammer
 * gets only as many candidates as it has addresses. In one measurement, 551 entries were reduced to 16.
 */
export class Candidates {
  #hosts = new Set<string>()
  #isUsable: (host: string) => boolean
  #random: () => number

  constructor(isUsable: (host: string) => boolean, random: () => number = Math.random) {
    this.#isUsable = isUsable
    this.#random = random
  }

  /**
   * Returns the new candidates in one DHT node's response.
   * @param ownPort this node's announced port. Entries with it rank last, so that if several nodes share this node's
   * public IP, the one candidate for that IP is another node
   */
  take(entries: readonly Entry[], ownPort?: number): Entry[] {
    const rankOf = ({ port }: Entry): number => this.#random() + (port === ownPort ? 1 : 0)
    const ranked = entries.map((entry) => ({ entry, rank: rankOf(entry) })).sort((a, b) => a.rank - b.rank)
    const taken: Entry[] = []
    for (const { entry } of ranked) {
      if (taken.length === MAX_PER_DHT_NODE) break
      if (this.#hosts.has(entry.host) || !this.#isUsable(entry.host)) continue
      this.#hosts.add(entry.host)
      taken.push(entry)
    }
    return taken
  }
}
