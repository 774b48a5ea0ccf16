/**
 * Loads and updates this node's history with the providers that it pays through payment channels. Jobs that end well
 * raise how much a provider may be paid, and violations, such as a wrong result, reset that.
 */
import { EndCause, type PeerId } from '../../../protocol/messages/messages.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import {
  afterCutShortJob,
  afterGoodJob,
  NO_HISTORY,
  type TrustRecord,
  withPayments
} from '../../../protocol/payment/trust.ts'
import { endKey, gangOf } from '../../../protocol/requester/job.ts'
import { outgoingChannels, paidMicro } from '../../../protocol/requester/payment/accounts.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { readState } from '../../core/state/state-files.ts'
import { isReturned } from '../../../protocol/messages/roster.ts'

/** A provider has one record per currency, so that work paid in test tokens earns no trust for real money. */
export interface ProviderRecord extends TrustRecord {
  peer: PeerId
  currency: Currency
  name: string
  skipsBenchmark: boolean
}

export interface TrustHistory {
  providers: ProviderRecord[]
  /** The leases that have already been counted. Each is kept while its job is in the protocol's state. */
  leases: string[]
}

/** A stop counts as a good end, because services, notebooks and map workers normally end that way. */
const GOOD_ENDS: readonly EndCause[] = [EndCause.succeeded, EndCause.stopped, EndCause.termOver]

export function readHistory(file: string): TrustHistory {
  return readState(file, 'trust.json') ?? { providers: [], leases: [] }
}

/** Returns a provider's record, adding an empty one if there is none. */
export function ensureProviderRecord({ providers }: TrustHistory, peer: PeerId, currency: Currency): ProviderRecord {
  const found = providers.find((each) => each.peer === peer && each.currency === currency)
  if (found !== undefined) return found
  const record = { peer, currency, name: '', skipsBenchmark: false, ...NO_HISTORY }
  providers.push(record)
  return record
}

/**
 * Adds payments and ended jobs to the history. Uses the job's outcome, because the cause in a receipt is only the
 * provider's claim.
 */
export function updateHistory(history: TrustHistory, state: RequesterState, wallMs: number): void {
  const counted = new Set(history.leases)
  history.leases = []
  for (const job of Object.values(state.jobs)) {
    const gang = gangOf(job)
    for (const { peer, name, payment } of gang?.members ?? []) {
      if (payment?.chain === undefined) continue
      const record = Object.assign(ensureProviderRecord(history, peer, payment.currency), { name })
      const receipt = job.ends[endKey(job.attempt, peer)]?.signature?.body.receipt.body
      const loss = gang?.lost?.[peer]
      if (job.outcome === undefined || receipt === undefined || (loss !== undefined && !isReturned(loss))) continue
      const lease = `${job.job}/${peer}`
      history.leases.push(lease)
      // Skip jobs submitted before the last violation: a map stops the job of a provider that it catches cheating,
      // which would count as a good end.
      if (counted.has(lease) || job.submittedAt <= (record.violation?.at ?? -1)) continue
      if (job.unpaid !== undefined) Object.assign(record, afterCutShortJob(record, receipt.amountMicro))
      else if (GOOD_ENDS.includes(job.outcome.cause) && job.missing.length === 0)
        Object.assign(record, afterGoodJob(record, receipt.amountMicro))
    }
  }
  for (const { channel, currency } of outgoingChannels(state)) ensureProviderRecord(history, channel.provider, currency)
  for (const record of history.providers)
    Object.assign(record, withPayments(record, paidMicro(state, record.peer, record.currency), wallMs))
}
