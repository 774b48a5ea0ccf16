/**
 * Simulates hoarders: adversaries that block other providers by taking holds (reservations that precede a lease) for
 * jobs that they never commit.
 */
import { HOLD_TTL_MS } from '../../../protocol/limits.ts'
import { jobIdentifiers, specOf } from '../workload/jobs.ts'
import type { Directory } from './directory.ts'
import type { Host, MachineNode } from './node.ts'
import type { Offers } from './offers.ts'
import type { JobSpec } from '../../../protocol/job-spec.ts'

/** Hoarders' job numbers start here, far above those of real jobs. */
const FIRST_JOB = 2 ** 40
/** The number of providers that one hoarder targets per round. */
const PROVIDERS_PER_ROUND = 5
/** Each round starts just as the previous round's holds expire. */
export const HOARD_EVERY_MS = HOLD_TTL_MS
const PRICE = 1_000_000_000
const MESSAGE_TTL_MS = 60_000

/** Runs the rounds of all hoarders. */
export class Hoarding {
  #host: Host
  #directory: Directory
  #offers: Offers
  #nextJobNumber = FIRST_JOB

  constructor(host: Host, directory: Directory, offers: Offers) {
    this.#host = host
    this.#directory = directory
    this.#offers = offers
  }

  /** Sends an Award to each provider that a lookup finds, each with a different job id. */
  round(node: MachineNode): void {
    const plan = { nodes: 1, minNodes: 0, durationMs: 60_000, checkpointEveryMs: 0, checkpointMs: 0, restoreMs: 0 }
    const { needs, archive } = specOf({ number: 0, gpus: 1, waitMs: 0, ...plan })
    const fits = this.#offers.fits(needs)
    const query = { keys: this.#offers.lookupKeys(needs), fits, limit: PROVIDERS_PER_ROUND }
    this.#directory.find(node.index, query, ({ nodes }) => {
      if (node.isUp) this.#award(node, nodes, { needs, archive })
    })
  }

  #award(node: MachineNode, nodes: readonly number[], { needs, archive }: Pick<JobSpec, 'needs' | 'archive'>): void {
    for (const provider of nodes) {
      const { job, trace } = jobIdentifiers(this.#host.peerId(node.index), this.#nextJobNumber++)
      const to = this.#host.peerId(provider)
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
