/** Serves this machine's status report to other machines, and decides how much detail each of them gets. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import type { Earnings } from '../bills/earnings.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { type OwnState, ownerReport, publicReport, sharedReport } from './report.ts'
import type { QueueReport, SentReport } from '../machine-schema.ts'

export const REPORT_KEY = 'machine-report'
/** Earnings are summed from all receipts, which is too slow for every request. */
const EARNINGS_TTL_MS = 60_000

export interface ReporterOptions {
  self: PeerId
  isPrivate: boolean
  managed: Pick<Tickets, 'isNonMember'>
  sharesStatus: boolean
  people: Pick<PeopleNode, 'owners' | 'marked' | 'friendly' | 'contacts'>
  isBanned: (peer: PeerId) => boolean
  state: () => Promise<OwnState>
  queueFor: (peer: PeerId) => Promise<QueueReport>
  earnings: () => Promise<Earnings>
  now: () => number
}

export class Reporter {
  readonly #options: ReporterOptions
  #earnings: { at: number; value: Earnings } | undefined

  constructor(options: ReporterOptions) {
    this.#options = options
  }

  async reportFor(peer: PeerId): Promise<SentReport> {
    const { self, people, sharesStatus, state, queueFor, now } = this.#options
    const ownState = await state()
    // The full report goes to this node, its owners and the machines that the user `marked` as their own. Machines that
    // merely joined with this node's token do not get it: they may be rented.
    if ([self, ...people.owners, ...people.marked].includes(peer))
      return { ...ownerReport(ownState, peer, await this.#recentEarnings(), now()), queue: await queueFor(peer) }
    if (!sharesStatus) return publicReport(ownState, peer)
    const report = sharedReport(ownState, peer)
    return report.use === undefined ? report : { ...report, queue: await queueFor(peer) }
  }

  isAuthorized(peer: PeerId): boolean {
    const { people, isPrivate, managed, isBanned } = this.#options
    const { friends, banned } = people.contacts
    if (isBanned(peer) || banned.includes(peer)) return false
    if (isPrivate && !managed.isNonMember(peer)) return true
    return peer in friends || [...people.owners, ...people.marked, ...people.friendly].includes(peer)
  }

  async #recentEarnings(): Promise<Earnings> {
    const at = this.#options.now()
    if (this.#earnings === undefined || Math.abs(at - this.#earnings.at) > EARNINGS_TTL_MS)
      this.#earnings = { at, value: await this.#options.earnings() }
    return this.#earnings.value
  }
}
