/** Answers the machines that ask for this one's report. It alone decides how much each of them learns. */
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Earnings } from '../bills/earnings.ts'
import { oneLine } from '../people/one-line.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { type OwnState, ownerReport, publicReport, sharedReport } from './report.ts'
import type { Report } from '../machine-schema.ts'

export const REPORT_KEY = 'machine-report'
/** Earnings are summed from all receipts, which is too slow for every request. */
const EARNINGS_FRESH_MS = 60_000

export interface ReporterOptions {
  self: PeerId
  /** In a private network, every peer that can connect is a member. */
  isPrivate: boolean
  sharesStatus: boolean
  people: Pick<PeopleNode, 'owners' | 'marked' | 'friendly' | 'contacts'>
  isBanned: (peer: PeerId) => boolean
  state: () => Promise<OwnState>
  earnings: () => Promise<Earnings>
  now: () => number
}

export class Reporter {
  readonly #options: ReporterOptions
  #earnings: { at: number; value: Earnings } | undefined

  constructor(options: ReporterOptions) {
    this.#options = options
  }

  /** Takes the connection of a machine that asks for the report. Undefined for other keys, and for strangers. */
  admit(key: string, from: PeerId): ((connection: Duplex) => void) | undefined {
    if (key !== REPORT_KEY || !this.#knows(from)) return undefined
    return (connection) => {
      connection.on('error', () => {})
      this.reportFor(from).then(
        (report) => connection.resume().end(oneLine(report)),
        (error: Error) => connection.destroy(error)
      )
    }
  }

  async reportFor(peer: PeerId): Promise<Report> {
    const { self, people, sharesStatus, state, now } = this.#options
    const own = await state()
    // A machine that has merely joined with this node's token is not among these: it may be a rented one.
    if ([self, ...people.owners, ...people.marked].includes(peer))
      return ownerReport(own, peer, await this.#recentEarnings(), now())
    return sharesStatus ? sharedReport(own, peer) : publicReport(own, peer)
  }

  #knows(peer: PeerId): boolean {
    const { people, isPrivate, isBanned } = this.#options
    const { friends, banned } = people.contacts
    if (isBanned(peer) || banned.includes(peer)) return false
    return isPrivate || peer in friends || [...people.owners, ...people.marked, ...people.friendly].includes(peer)
  }

  async #recentEarnings(): Promise<Earnings> {
    const at = this.#options.now()
    if (this.#earnings === undefined || Math.abs(at - this.#earnings.at) > EARNINGS_FRESH_MS)
      this.#earnings = { at, value: await this.#options.earnings() }
    return this.#earnings.value
  }
}
