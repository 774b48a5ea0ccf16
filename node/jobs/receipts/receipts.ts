/**
 * Keeps this node's receipts of both roles for good, since the protocol's journal forgets them after a while. In years
 * they become many, so they stay on the disk and are read in slices.
 */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { ownValue } from '../../../protocol/own-value.ts'
import { sealEnvelope, type Sign } from '../../../protocol/messages/envelope.ts'
import type { Message, ReceiptSignature, Signed, UsageReceipt } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { receiptId } from '../../../protocol/reputation/receipts.ts'
import type { ReceiptQuery, ReceiptVerdict, ReceiptView } from '../job.ts'
import type { Section } from '../../core/store/database.ts'
import type { Journal } from '../../core/store/journal.ts'
import { entrySlices } from '../../core/store/slices.ts'
import { RECEIPTS_PER_SLICE, ReceiptTimes, timeKey } from './times.ts'
import { verifyReceipt, type VerifyOptions } from './verify.ts'
import { Queue } from '../../core/queues.ts'

/** A receipt as the protocol knows it. */
export interface KnownReceipt {
  receipt: Signed<UsageReceipt>
  signature: Signed<ReceiptSignature> | undefined
  dispute: string
}

/** The value of a receipt in its section, as JSON. */
interface Stored {
  dispute: string
  signed: boolean
  bytes: string
}

export interface ReceiptsOptions extends VerifyOptions {
  section: Section
  times: Section
  journal: Pick<Journal, 'seq' | 'settled'>
  sign: Sign
}

/** The receipts of this node. Open it after the journal was replayed, and close it before the store. */
export class Receipts {
  #options: ReceiptsOptions
  #times: ReceiptTimes
  #storing = new Queue()

  constructor(options: ReceiptsOptions) {
    this.#options = options
    const { times, section: receipts, journal, network } = options
    this.#times = new ReceiptTimes({ times, receipts, journal, network, read: (value) => this.#read(value) })
  }

  async open(): Promise<void> {
    await this.#times.open()
  }

  async close(): Promise<void> {
    await this.#storing.idle()
    await this.#times.close()
  }

  /** Stores the receipts of one job, or of all, that are in the state and not yet in the store. */
  async collect(state: PeerState, job?: string): Promise<void> {
    await this.store(receiptsIn(state, job))
  }

  /** Stores receipts that are new or have changed. Calls wait for each other, so that the latest one wins. */
  async store(receipts: Iterable<KnownReceipt>): Promise<void> {
    await this.#storing.run(async () => {
      const left = [...receipts]
      while (left.length > 0) {
        await this.#storeSlice(left.splice(0, RECEIPTS_PER_SLICE))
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
    for await (const keys of this.#times.keys(query)) {
      const ids = new Set(keys.map((key) => key.slice(key.indexOf('/') + 1)))
      const values = await this.#options.section.getMany([...ids])
      const receipts = await this.#valid(values.flatMap((value) => value ?? []))
      // A receipt that has replaced one with another time is in the list twice.
      const byKey = new Map(receipts.map((receipt) => [timeKey(receipt), receipt]))
      yield keys.flatMap((key) => byKey.get(key) ?? [])
    }
  }

  /** Ids begin with the job, so only its own receipts are read. */
  async *#ofJob(job: string, { sinceAt = 0, oldestFirst = false, after }: ReceiptQuery): AsyncGenerator<ReceiptView[]> {
    const found: ReceiptView[] = []
    for await (const slice of entrySlices(this.#options.section, RECEIPTS_PER_SLICE, { gt: `${job}/`, lt: `${job}0` }))
      found.push(...(await this.#valid(slice.map(([, value]) => value))))
    const direction = oldestFirst ? 1 : -1
    const compare = (a: string, b: string): number => (a === b ? 0 : a < b ? -direction : direction)
    yield found
      .filter((each) => each.endedAt >= sinceAt && (after === undefined || compare(after, timeKey(each)) < 0))
      .sort((a, b) => compare(timeKey(a), timeKey(b)))
  }

  /** Leaves out receipts with a wrong signature. Each signature is checked once in the life of the store. */
  async #valid(values: readonly Uint8Array[]): Promise<ReceiptView[]> {
    const receipts = values.flatMap((value) => this.#read(value) ?? [])
    const checked = await this.#times.checked(receipts)
    const fresh = new Set(receipts.filter((_, at) => checked[at] !== true))
    const wrong = new Set([...fresh].filter(({ bytes }) => this.verify(bytes).receipt === undefined))
    const right = [...fresh].filter((receipt) => !wrong.has(receipt))
    // A full disk is no reason to show nothing. They are checked again next time.
    if (right.length > 0) await this.#times.add(right, { checked: true }).catch(() => {})
    return receipts.filter((receipt) => !wrong.has(receipt))
  }

  async #storeSlice(known: readonly KnownReceipt[]): Promise<void> {
    const { section, network, sign } = this.#options
    const ids = known.map(({ receipt }) => receiptId(receipt.body))
    const before = await section.getMany(ids)
    const latest = new Map(ids.map((id, at) => [id, parse(before[at])]))
    const changed = new Map<string, { endedAt: number; value: Buffer }>()
    for (const { receipt, signature, dispute } of known) {
      const id = receiptId(receipt.body)
      const old = latest.get(id)
      // A countersigned receipt may prove a debt, so nothing replaces it.
      if (old !== undefined && (old.signed || (signature === undefined && old.dispute === dispute))) continue
      const proof: Signed<Message> = signature ?? receipt
      const bytes = Buffer.from(sealEnvelope(proof, { network, sign })).toString('base64')
      const stored: Stored = { dispute, signed: signature !== undefined, bytes }
      latest.set(id, stored)
      changed.set(id, { endedAt: receipt.body.endedAt, value: Buffer.from(JSON.stringify(stored)) })
    }
    if (changed.size === 0) return
    // The protocol has checked their signatures. The list comes first, so that a crash in between leaves none out.
    await this.#times.add(
      [...changed].map(([id, { endedAt }]) => ({ id, endedAt })),
      { checked: true }
    )
    await section.batch([...changed].map(([key, { value }]) => ({ type: 'put', key, value })))
  }

  /** Reads a stored receipt without checking its signatures; undefined if it is in another network's credits. */
  #read(value: Uint8Array): ReceiptView | undefined {
    const stored = parse(value)
    if (stored === undefined) return undefined
    const bytes = new Uint8Array(Buffer.from(stored.bytes, 'base64'))
    const { receipt } = verifyReceipt(bytes, { ...this.#options, verify: () => true })
    return receipt && { ...receipt, dispute: stored.dispute }
  }
}

function parse(value: Uint8Array | undefined): Stored | undefined {
  return value && (JSON.parse(Buffer.from(value).toString()) as Stored)
}

function* receiptsIn({ requester, provider }: PeerState, job: string | undefined): Generator<KnownReceipt> {
  for (const { job: of, end, signature, dispute = '' } of Object.values(provider.table.leases))
    if ((job === undefined || of === job) && end?.receipt !== undefined)
      yield { receipt: end.receipt, signature, dispute: signature === undefined ? dispute : '' }
  const own = job === undefined ? Object.values(requester.jobs) : [ownValue(requester.jobs, job)]
  // A receipt in another provider's name could take the place of a real one.
  for (const { ends } of own.flatMap((each) => each ?? []))
    for (const { peer, end, signature, dispute } of Object.values(ends))
      if (end.receipt?.body.provider === peer) yield { receipt: end.receipt, signature, dispute }
}
