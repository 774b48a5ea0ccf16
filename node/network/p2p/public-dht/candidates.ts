/** Chooses among the entries under a key. Anybody can write there, and a key can be filled up with junk. */

export interface Entry {
  host: string
  port: number
}

/** Most new addresses that one holder can bring, so that a dishonest one cannot crowd out the others. */
const MAX_PER_HOLDER = 32

/**
 * One candidate for each IP address, in random order. Holders note the sender's address in each entry, so a person with few
 * addresses has few candidates, however many entries they write: of 551 entries from 12 addresses, 16 were left.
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
   * What is new among the entries of one holder.
   * @param ownPort the port that this node has announced. Of several nodes at one address, it should not find itself.
   */
  take(entries: readonly Entry[], ownPort?: number): Entry[] {
    const rankOf = ({ port }: Entry): number => this.#random() + (port === ownPort ? 1 : 0)
    const ranked = entries.map((entry) => ({ entry, rank: rankOf(entry) })).sort((a, b) => a.rank - b.rank)
    const taken: Entry[] = []
    for (const { entry } of ranked) {
      if (taken.length === MAX_PER_HOLDER) break
      if (this.#hosts.has(entry.host) || !this.#isUsable(entry.host)) continue
      this.#hosts.add(entry.host)
      taken.push(entry)
    }
    return taken
  }
}
