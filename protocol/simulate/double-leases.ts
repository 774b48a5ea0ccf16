/** Detects double leases by pooling the receipts of all requesters in a simulated run. */
import type { LogLine } from '../checker/checker.ts'
import type { Message, PeerId, Signed, UnitTime } from '../messages/messages.ts'
import type { PeerState } from '../peer.ts'
import { endKey } from '../requester/job.ts'
import { contradictionOf } from '../reputation/proof.ts'

/**
 * Compares the UnitTimes of all receipts, as requesters do with each other. A UnitTime is the signed interval in which
 * a lease used its units.
 */
export class DoubleLeaseEvidence {
  /** Providers that provably leased a unit twice at the same time. */
  readonly broken = new Set<PeerId>()
  #times = new Map<PeerId, Array<Signed<UnitTime>>>()

  /**
   * Processes one line of the event log.
   * @param nodeState the state of the node that wrote the line
   */
  observe({ event, job = '', attempt = 0, peer = '' }: LogLine, nodeState: PeerState): void {
    if (event !== 'receipt:countersigned') return
    const time = nodeState.requester.jobs[job]?.ends[endKey(attempt, peer)]?.end.receipt?.body.unitTime
    if (time === undefined) return
    const earlierTimes = this.#times.get(time.from) ?? []
    if (contradictionOf(time, earlierTimes) !== undefined) this.broken.add(time.from)
    this.#times.set(time.from, [...earlierTimes, time])
  }
}

/** The suffix on the id under which a cheating provider offers its GPU a second time. */
export const DUPLICATE_SUFFIX = '’'

/** Strips the suffix from outgoing messages, so that other peers see a single GPU. */
export function asOneGpu<M extends Message>(body: M): M {
  return JSON.parse(JSON.stringify(body).replaceAll(DUPLICATE_SUFFIX, '')) as M
}
