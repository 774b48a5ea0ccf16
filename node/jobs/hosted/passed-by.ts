/** Counts the jobs that this machine missed because of its price, to help its owner choose one. */
import type * as z from 'zod'
import { DAY_MS } from '../../core/text/duration.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { JobId, JobOffer, Message, PeerId, Refusal, Signed } from '../../../protocol/messages/messages.ts'
import { isWelcome, needsProblem } from '../../../protocol/provider/bidding/offer.ts'
import { type Section, storedJson } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import type { MissedSchema } from './schema.ts'
import { priceMismatch } from '../../../protocol/fit/price.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { parseAmount } from '../../core/text/money.ts'
import { isExempt } from '../../../protocol/provider/price.ts'

/** The size limit of the set that deduplicates offers, since each offer arrives several times. */
const MAX_SEEN_JOBS = 10_000

/** Jobs that this machine could have run at a lower price. */
export type MissedJobs = z.infer<typeof MissedSchema>

/**
 * `withoutLimit` counts the jobs that could spend nothing in this provider's currency. `bestMicro` is the highest price
 * per GPU hour that one of the jobs would have paid.
 */
type Counts = Record<keyof MissedJobs, number>

const ZERO_COUNTS: Counts = { jobs: 0, withoutLimit: 0, bestMicro: 0 }

export class MissedJobCounter {
  readonly #section: Section
  readonly #self: PeerId
  readonly #now: () => number
  readonly #seen = new Set<JobId>()
  readonly #writeQueue = new Queue()

  /** @param now wall clock, ms */
  constructor(section: Section, self: PeerId, now: () => number) {
    this.#section = section
    this.#self = self
    this.#now = now
  }

  /** Inspects a received message, and counts it if it shows a missed job. */
  observe({ from, body }: Signed<Message>, settings: ProviderSettings | undefined): void {
    if (body.type !== 'jobOffer' && body.type !== 'refusal') return
    if (settings?.offering !== true || this.#seen.has(body.job)) return
    if (from === this.#self || !isWelcome(settings, from)) return
    const { currency, priceMicroPerGpuHour } = settings
    if (priceMicroPerGpuHour === 0 || (currency !== undefined && isExempt(settings, from))) return
    const missed = body.type === 'jobOffer' ? missedOffer(body, settings) : missedBid(body, settings)
    if (missed === undefined) return
    if (this.#seen.size >= MAX_SEEN_JOBS) this.#seen.clear()
    this.#seen.add(body.job)
    // Ignore write errors such as a full disk: the count is not important.
    void this.#writeQueue.run(async () => await this.#count(missed, currency)).catch(() => {})
  }

  async #count(missed: Counts, currency: string | undefined): Promise<void> {
    const key = dayKey(this.#now(), currency)
    const stored = readDay(await this.#section.get(key))
    await this.#section.put(key, Buffer.from(JSON.stringify(sumOf(stored, missed))))
  }

  /** The jobs missed in the last `days` days at a price in `currency`, or in credits if it is omitted. */
  async list(days: number, currency?: string): Promise<MissedJobs> {
    await this.#writeQueue.idle()
    const range = { gt: dayKey(this.#now() - days * DAY_MS, currency), lt: `price${currency ?? ''}/~` }
    const found = await this.#section.values(range).all()
    return found.map(readDay).reduce(sumOf, ZERO_COUNTS)
  }

  async close(): Promise<void> {
    await this.#writeQueue.idle()
  }
}

function missedOffer({ needs, isInquiry }: JobOffer, settings: ProviderSettings): Counts | undefined {
  const { currency, priceMicroPerGpuHour } = settings
  const price = { priceMicroPerGpuHour, ...(currency !== undefined && { payment: { currency } }) }
  const mismatch = priceMismatch(needs, price)
  const cannotPay = mismatch?.field === 'limitUnit' || (currency !== undefined && needs.pays?.currency !== currency)
  if (isInquiry === true || (!cannotPay && mismatch === undefined)) return undefined
  if (needsProblem({ ...settings, priceMicroPerGpuHour: 0 }, needs) !== undefined) return undefined
  return { jobs: 1, withoutLimit: Number(cannotPay), bestMicro: cannotPay ? 0 : needs.maxPriceMicroPerGpuHour }
}

/**
 * Counts a Refusal message with which a job rejected this provider's bid as too expensive. `of` is the refused message
 * type, and `asked` the job's price ceiling.
 */
function missedBid({ of, asked }: Refusal, { priceMicroPerGpuHour }: ProviderSettings): Counts | undefined {
  if (of !== 'bid') return undefined
  const ceilingMicro = parseAmount(asked.replace(CREDITS, ''))?.micro ?? Infinity
  return ceilingMicro < priceMicroPerGpuHour ? { jobs: 1, withoutLimit: 0, bestMicro: ceilingMicro } : undefined
}

/** The prefix avoids collisions with hosted jobs, whose keys in the same section start with digits. */
function dayKey(at: number, currency: string = ''): string {
  return `price${currency}/${String(Math.floor(at / DAY_MS)).padStart(8, '0')}`
}

function readDay(bytes: Uint8Array | undefined): Counts {
  return bytes === undefined ? ZERO_COUNTS : { ...ZERO_COUNTS, ...storedJson<Partial<Counts>>(bytes) }
}

function sumOf(one: Counts, other: Counts): Counts {
  return {
    jobs: one.jobs + other.jobs,
    withoutLimit: one.withoutLimit + other.withoutLimit,
    bestMicro: Math.max(one.bestMicro, other.bestMicro)
  }
}
