/**
 * Tracks the pool providers that had this node's volumes. Most disappear along with their disk, but one with a
 * persistent disk can come back.
 */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Section } from '../../core/store/database.ts'
import { DAY_MS } from '../../core/text/duration.ts'

/** Twice as long as a provider keeps an unused volume, since a job can run for weeks. */
const REMEMBERED_MS = 60 * DAY_MS

/**
 * This key stores the time of the provider's last job. Keys with it as a prefix name the volumes that the provider
 * still has to remove.
 */
const keyOf = (peer: PeerId): string => `pool-volumes/${peer}/`

export class PoolProviders {
  readonly #section: Section

  constructor(section: Section) {
    this.#section = section
  }

  async add(peer: PeerId): Promise<void> {
    await this.#section.put(keyOf(peer), Buffer.from(String(Date.now())))
  }

  async has(peer: PeerId): Promise<boolean> {
    return (await this.#section.get(keyOf(peer))) !== undefined
  }

  /** Forgets a provider whose volumes have expired, and returns whether it did. */
  async expire(peer: PeerId): Promise<boolean> {
    const usedAt = await this.#section.get(keyOf(peer))
    if (usedAt === undefined || Date.now() - Number(Buffer.from(usedAt).toString()) < REMEMBERED_MS) return false
    await this.#section.clear({ gte: keyOf(peer), lt: `${keyOf(peer)}~` })
    return true
  }

  async deferRemoval(peer: PeerId, name: string): Promise<void> {
    await this.#section.put(keyOf(peer) + name, Buffer.alloc(1))
  }

  async runRemovals(peer: PeerId, remove: (name: string) => Promise<unknown>): Promise<void> {
    for (const key of await this.#section.keys({ gt: keyOf(peer), lt: `${keyOf(peer)}~` }).all()) {
      await remove(key.slice(keyOf(peer).length))
      await this.#section.del(key)
    }
  }
}
