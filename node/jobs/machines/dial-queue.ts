/** Limits how many machines are dialed at once, so that dials for jobs do not have to wait. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/queues.ts'

export class DialQueue {
  readonly #lanes: Queue[]
  readonly #queued = new Map<PeerId, Promise<void>>()
  #count = 0

  constructor(concurrency: number) {
    this.#lanes = Array.from({ length: concurrency }, () => new Queue())
  }

  /** A peer that is queued already is not dialed twice. */
  async run(peer: PeerId, dial: () => Promise<void>): Promise<void> {
    if (!this.#queued.has(peer)) {
      const lane = this.#lanes[this.#count++ % this.#lanes.length] as Queue
      this.#queued.set(
        peer,
        lane.run(dial).finally(() => this.#queued.delete(peer))
      )
    }
    await this.#queued.get(peer)
  }
}
