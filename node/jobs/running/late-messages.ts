/**
 * Acknowledges retransmitted final messages for jobs that have left the state. Their senders missed the first
 * acknowledgement, and would otherwise retransmit for days.
 */
import type { LeaseEnd, Message, PeerId, ReceiptSignature, Signed } from '../../../protocol/messages/messages.ts'
import { openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { History } from '../history/history.ts'
import type { Receipts } from '../receipts/receipts.ts'
import { outgoingChannels } from '../../../protocol/requester/payment/accounts.ts'

type Late = Signed<Extract<Message, { type: 'leaseEnd' | 'finish' | 'result' }>>

export interface LateMessagesOptions {
  stateOf: () => PeerState
  history: Pick<History, 'has'>
  receipts: Pick<Receipts, 'list'>
  network: string
  verify: Verify
  send: (to: PeerId, body: Message) => void
  /** Forwards a message that cannot be answered here to the protocol. */
  pass: (message: Signed<Message>) => void
}

export class LateMessages {
  #options: LateMessagesOptions

  constructor(options: LateMessagesOptions) {
    this.#options = options
  }

  /**
   * Returns true and handles the message asynchronously if it is a final message for a job that is not in the state.
   */
  take(message: Signed<Message>): boolean {
    if (!isLate(message, this.#options.stateOf())) return false
    void this.#answer(message)
      .catch((): Message[] => [])
      .then((answers) => {
        if (answers.length === 0) this.#options.pass(message)
        for (const answer of answers) this.#options.send(message.from, answer)
      })
    return true
  }

  async #answer({ from, body }: Late): Promise<Message[]> {
    const { job, attempt } = body
    if (!(await this.#options.history.has(job))) return []
    return body.type === 'leaseEnd' ? await this.#endAck(from, body) : [{ type: 'resultAck', job, attempt }]
  }

  /** Repeats the original acknowledgement: the receipt's signature, or the reason for disputing it. */
  async #endAck(from: PeerId, { job, attempt, epoch, receipt }: LeaseEnd): Promise<Message[]> {
    const { receipts, network, verify } = this.#options
    const ack = { type: 'leaseEndAck', job, attempt, epoch } as const
    if (receipt === undefined) return [{ ...ack, signature: undefined, dispute: '' }]
    const known = (await Array.fromAsync(receipts.list({ job }))).find(
      (one) => one.attempt === attempt && one.epoch === epoch && one.provider === from
    )
    if (known === undefined) return []
    if (known.dispute !== '') return [{ ...ack, signature: undefined, dispute: known.dispute }]
    // Receipts never expire. NaN disables the envelope's expiry check.
    const opened = openEnvelope(known.bytes, { network, wallMs: Number.NaN, verify })
    if (!opened.ok || opened.message.body.type !== 'receiptSignature') return []
    const countersigned = { ...ack, signature: opened.message as Signed<ReceiptSignature>, dispute: '' }
    // The lost acknowledgement may have carried the only voucher for the end of the lease. A receipt does not name its
    // channel, and each payout address has its own, so the provider gets the voucher of each and takes the one that fits.
    const paid = outgoingChannels(this.#options.stateOf().requester)
      .filter(({ channel }) => channel.provider === from && channel.chain === receipt.body.payment?.chain)
      .flatMap(({ voucher }) => (voucher === undefined ? [] : [{ ...countersigned, voucher }]))
    return paid.length > 0 ? paid : [countersigned]
  }
}

function isLate(message: Signed<Message>, { requester, provider }: PeerState): message is Late {
  const { body } = message
  if (body.type !== 'leaseEnd' && body.type !== 'finish' && body.type !== 'result') return false
  const { leases, gangs, copies } = provider.table
  const lease = `${body.job}/${body.attempt}`
  return requester.jobs[body.job] === undefined && (leases[lease] ?? gangs[lease] ?? copies[lease]) === undefined
}
