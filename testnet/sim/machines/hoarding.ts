/** How a hoarder blocks other providers: it takes holds for jobs that it never commits. */
import { HOLD_TTL_MS } from '../../../protocol/limits.ts'
import { named, specOf } from '../workload/jobs.ts'
import type { Directory } from './directory.ts'
import type { Host, MachineNode } from './node.ts'
import type { Offers } from './offers.ts'

/** Its job numbers begin here, far above those of real jobs. */
const FIRST_JOB = 2 ** 40
/** Providers that one hoarder asks in a round. */
const ASKED = 5
/** A round begins just as the holds of the last one end. */
export const HOARD_EVERY_MS = HOLD_TTL_MS
const PRICE = 1_000_000_000
const MESSAGE_TTL_MS = 60_000

/** The rounds of all hoarders. */
export class Hoarding {
  #host: Host
  #directory: Directory
  #offers: Offers
  #next = FIRST_JOB

  constructor(host: Host, directory: Directory, offers: Offers) {
    this.#host = host
    this.#directory = directory
    this.#offers = offers
  }

  /** Sends an Award to each provider that a lookup finds, each for its own job. */
  round(node: MachineNode): void {
    const plan = { nodes: 1, minNodes: 0, durationMs: 60_000, checkpointEveryMs: 0, checkpointMs: 0, restoreMs: 0 }
    const { needs, archive } = specOf({ number: 0, ...plan }, [])
    const fits = this.#offers.fits(needs)
    const { nodes } = this.#directory.lookup(node.index, { keys: this.#offers.lookupKeys(needs), fits, limit: ASKED })
    for (const other of nodes) {
      const { job, trace } = named(this.#host.peerId(node.index), this.#next++)
      const to = this.#host.peerId(other)
      const body = {
        type: 'award',
        job,
        attempt: 1,
        name: 'none',
        needs,
        priceMicroPerGpuHour: PRICE,
        archive,
        trace
      } as const
      this.#host.log.written(node, [{ type: 'requester/awarded', job, attempt: 1, peers: [to] }], 0)
      this.#host.send(node, to, body, MESSAGE_TTL_MS)
    }
  }
}
