/**
 * Permanent storage for this node's receipts, as provider and as requester, since the protocol's journal drops them
 * after a while. They accumulate over years, so they stay on disk and are read in slices.
 */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { ownValue } from '../../../protocol/own-value.ts'
import { sealEnvelope, type Sign } from '../../../protocol/messages/envelope.ts'
import type { Message, ReceiptSignature, Signed, UsageReceipt } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { receiptId } from '../../../protocol/reputation/receipts.ts'
import type { ReceiptQuery, ReceiptVerdict, ReceiptView } from '../job.ts'
import { type Section, storedJson } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'
import { RECEIPTS_PER_SLICE, ReceiptTimeIndex, timeKey } from './times.ts'
import { verifyReceipt, type VerifyOptions } from './verify.ts'
import { Queue } from '../../core/queues.ts'

/** A receipt as it appears in the protocol's state. */
export interface KnownReceipt {
  receipt: Signed<UsageReceipt>
  signature: Signed<ReceiptSignature> | undefined
  dispute: string
}

/** The stored JSON value of a receipt. */
export interface StoredReceipt {
  dispute: string
  signed: boolean
  bytes: string
}

export interface ReceiptsOptions extends VerifyOptions {
  section: Section
  /** The database section for the index of receipts by end time. */
  times: Section
  sign: Sign
}

/** The receipts of this node. Close it before the store. */
export class Receipts {
  #options: ReceiptsOptions
  #timeIndex: ReceiptTimeIndex
  #storeQueue = new Queue()

  constructor(options: ReceiptsOptions) {
    this.#options = options
    this.#timeIndex = new ReceiptTimeIndex(options.times)
  }

  async close(): Promise<void> {
    await this.#storeQueue.idle()
  }

  /** Stores the receipts of one job, or of all, that are in the state and not yet in the store. */
  async collect(state: PeerState, job?: string): Promise<void> {
    await this.store(receiptsIn(state, job))
  }

  /** Stores receipts that are new or have changed. Calls are serialized, so that the latest one wins. */
  async store(receipts: Iterable<KnownReceipt>): Promise<void> {
    await this.#storeQueue.run(async () => {
      const remaining = [...receipts]
      while (remaining.length > 0) {
        await this.#storeSlice(remaining.splice(0, RECEIPTS_PER_SLICE))
        await yieldToEventLoop()
      }
    })
  }

  /** Yields the newest first, unless the query says otherwise. */
  async *list(query: ReceiptQuery = {}): AsyncGenerator<ReceiptView> {
    const { limit = Infinity } = query
    if (limit === 0) return
    let count = 0
    for await (const receipts of query.job === undefined ? this.#byTime(query) : this.#ofJob(query.job, query)) {
      for (const receipt of receipts) {
        yield receipt
        if (++count >= limit) return
      }
    }
  }

  /** Checks a receipt, which may come from another node. */
  verify(bytes: Uint8Array): ReceiptVerdict {
    return verifyReceipt(bytes, this.#options)
  }

  async *#byTime(query: ReceiptQuery): AsyncGenerator<ReceiptView[]> {
    for await (const keys of this.#timeIndex.keys(query)) {
      const ids = new Set(keys.map((key) => key.slice(key.indexOf('/') + 1)))
      const values = await this.#options.section.getMany([...ids])
      const receipts = await this.#readVerified(values.flatMap((value) => value ?? []))
      // A receipt that replaced one with a different end time has two index entries, so match by the full key.
      const byKey = new Map(receipts.map((receipt) => [timeKey(receipt), receipt]))
      yield keys.flatMap((key) => byKey.get(key) ?? [])
    }
  }

  /** Receipt IDs begin with the job ID, so only that job's receipts are read. */
  async *#ofJob(job: string, { sinceAt = 0, oldestFirst = false, after }: ReceiptQuery): AsyncGenerator<ReceiptView[]> {
    const found: ReceiptView[] = []
    for await (const slice of entrySlices(this.#options.section, RECEIPTS_PER_SLICE, { gt: `${job}/`, lt: `${job}0` }))
      found.push(...(await this.#readVerified(slice.map(([, value]) => value))))
    const direction = oldestFirst ? 1 : -1
    const compare = (a: string, b: string): number => (a === b ? 0 : a < b ? -direction : direction)
    yield found
      .filter((each) => each.endedAt >= sinceAt && (after === undefined || compare(after, timeKey(each)) < 0))
      .sort((a, b) => compare(timeKey(a), timeKey(b)))
  }

  /**
   * Filters out receipts with an invalid signature. A successful check is recorded in the store, and never repeated.
   */
  async #readVerified(values: readonly Uint8Array[]): Promise<ReceiptView[]> {
    const receipts = values.flatMap((value) => this.#read(value) ?? [])
    const checked = await this.#timeIndex.checked(receipts)
    const unchecked = new Set(receipts.filter((_, index) => checked[index] !== true))
    const invalid = new Set([...unchecked].filter(({ bytes }) => this.verify(bytes).receipt === undefined))
    const verified = [...unchecked].filter((receipt) => !invalid.has(receipt))
    // A full disk must not prevent listing. The receipts are then checked again next time.
    if (verified.length > 0) await this.#timeIndex.add(verified, { checked: true }).catch(() => {})
    return receipts.filter((receipt) => !invalid.has(receipt))
  }

  async #storeSlice(receipts: readonly KnownReceipt[]): Promise<void> {
    const { section, network, sign } = this.#options
    const ids = receipts.map(({ receipt }) => receiptId(receipt.body))
    const storedValues = await section.getMany(ids)
    const latest = new Map(ids.map((id, index) => [id, parse(storedValues[index])]))
    const changed = new Map<string, { endedAt: number; value: Buffer }>()
    for (const { receipt, signature, dispute } of receipts) {
      const id = receiptId(receipt.body)
      const old = latest.get(id)
      // A countersigned receipt may prove a debt, so nothing replaces it.
      if (old !== undefined && (old.signed || (signature === undefined && old.dispute === dispute))) continue
      const proof: Signed<Message> = signature ?? receipt
      const bytes = Buffer.from(sealEnvelope(proof, { network, sign })).toString('base64')
      const stored: StoredReceipt = { dispute, signed: signature !== undefined, bytes }
      latest.set(id, stored)
      changed.set(id, { endedAt: receipt.body.endedAt, value: Buffer.from(JSON.stringify(stored)) })
    }
    if (changed.size === 0) return
    // The protocol has checked their signatures. Write the time index first, so that a crash in between leaves no
    // receipt unindexed.
    await this.#timeIndex.add(
      [...changed].map(([id, { endedAt }]) => ({ id, endedAt })),
      { checked: true }
    )
    await section.batch([...changed].map(([key, { value }]) => ({ type: 'put', key, value })))
  }

  /**
   * Reads a stored receipt without checking its signatures. Returns undefined for a receipt in credits from another
   * network, since credits are valid only in their own.
   */
  #read(value: Uint8Array): ReceiptView | undefined {
    const stored = parse(value)
    if (stored === undefined) return undefined
    const bytes = new Uint8Array(Buffer.from(stored.bytes, 'base64'))
    const { receipt } = verifyReceipt(bytes, { ...this.#options, verify: () => true })
    return receipt && { ...receipt, dispute: stored.dispute }
  }
}

function parse(value: Uint8Array | undefined): StoredReceipt | undefined {
  return value && storedJson<StoredReceipt>(value)
}

function* receiptsIn({ requester, provider }: PeerState, job: string | undefined): Generator<KnownReceipt> {
  for (const { job: leaseJob, end, signature, dispute = '' } of Object.values(provider.table.leases))
    if ((job === undefined || leaseJob === job) && end?.receipt !== undefined)
      yield { receipt: end.receipt, signature, dispute: signature === undefined ? dispute : '' }
  const ownJobs = job === undefined ? Object.values(requester.jobs) : [ownValue(requester.jobs, job)]
  // Skip receipts that name a different provider, which could overwrite a real one.
  for (const { ends } of ownJobs.flatMap((each) => each ?? []))
    for (const { peer, end, signature, dispute } of Object.values(ends))
      if (end.receipt?.body.provider === peer) yield { receipt: end.receipt, signature, dispute }
}
