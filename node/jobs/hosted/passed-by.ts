/** Counts the jobs that this machine could have run, had it cost less: what its owner has to know to choose a price. */
import type * as z from 'zod'
import { DAY_MS } from '../../core/text/duration.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { JobId, JobOffer, Message, PeerId, Refusal, Signed } from '../../../protocol/messages/messages.ts'
import { isWelcome, needsProblem } from '../../../protocol/provider/bidding/offer.ts'
import type { Section } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import type { MissedSchema } from './schema.ts'
import { priceMismatch } from '../../../protocol/fit/price.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { parseAmount } from '../../core/text/money.ts'
import { isExempt } from '../../../protocol/provider/price.ts'

/** An offer comes several times. More jobs than this are not told apart within a day. */
const MAX_REMEMBERED = 10_000

/** Jobs that this machine could have run at a lower price. */
export type Missed = z.infer<typeof MissedSchema>

type Counts = Record<keyof Missed, number>

const NONE: Counts = { jobs: 0, withoutLimit: 0, bestMicro: 0 }

export class PassedBy {
  readonly #section: Section
  readonly #self: PeerId
  readonly #now: () => number
  readonly #seen = new Set<JobId>()
  readonly #writing = new Queue()

  /** @param now wall clock, ms */
  constructor(section: Section, self: PeerId, now: () => number) {
    this.#section = section
    this.#self = self
    this.#now = now
  }

  /** Looks at a message that this node hears. */
  see({ from, body }: Signed<Message>, settings: ProviderSettings | undefined): void {
    if (body.type !== 'jobOffer' && body.type !== 'refusal') return
    if (settings?.offering !== true || this.#seen.has(body.job)) return
    if (from === this.#self || !isWelcome(settings, from)) return
    const { currency, priceMicroPerGpuHour } = settings
    if (priceMicroPerGpuHour === 0 || (currency !== undefined && isExempt(settings, from))) return
    const missed = body.type === 'jobOffer' ? missedOffer(body, settings) : missedBid(body, settings)
    if (missed === undefined) return
    if (this.#seen.size >= MAX_REMEMBERED) this.#seen.clear()
    this.#seen.add(body.job)
    // The count is worth no trouble if the disk is full.
    void this.#writing.run(async () => await this.#count(missed, currency)).catch(() => {})
  }

  async #count(missed: Counts, currency: string | undefined): Promise<void> {
    const key = dayKey(this.#now(), currency)
    const before = readDay(await this.#section.get(key))
    await this.#section.put(key, Buffer.from(JSON.stringify(sumOf(before, missed))))
  }

  /** Those of so many days that skipped a price in this currency, or else in credits. */
  async list(days: number, currency?: string): Promise<Missed> {
    await this.#writing.idle()
    const range = { gt: dayKey(this.#now() - days * DAY_MS, currency), lt: `price${currency ?? ''}/~` }
    const found = await this.#section.values(range).all()
    return found.map(readDay).reduce(sumOf, NONE)
  }

  async close(): Promise<void> {
    await this.#writing.idle()
  }
}

function missedOffer({ needs, isInquiry }: JobOffer, settings: ProviderSettings): Counts | undefined {
  const { currency, priceMicroPerGpuHour } = settings
  const price = { priceMicroPerGpuHour, ...(currency !== undefined && { payment: { currency } }) }
  const tooHigh = priceMismatch(needs, price)
  const cannotPay = tooHigh?.field === 'limitUnit' || (currency !== undefined && needs.pays?.currency !== currency)
  if (isInquiry === true || (!cannotPay && tooHigh === undefined)) return undefined
  if (needsProblem({ ...settings, priceMicroPerGpuHour: 0 }, needs) !== undefined) return undefined
  return { jobs: 1, withoutLimit: Number(cannotPay), bestMicro: cannotPay ? 0 : needs.maxPriceMicroPerGpuHour }
}

/** A job refuses a bid above its price ceiling. */
function missedBid({ of, asked }: Refusal, { priceMicroPerGpuHour }: ProviderSettings): Counts | undefined {
  if (of !== 'bid') return undefined
  const ceilingMicro = parseAmount(asked.replace(CREDITS, ''))?.micro ?? Infinity
  return ceilingMicro < priceMicroPerGpuHour ? { jobs: 1, withoutLimit: 0, bestMicro: ceilingMicro } : undefined
}

/** The jobs that did run here have keys of digits in the same section. */
function dayKey(at: number, currency: string = ''): string {
  return `price${currency}/${String(Math.floor(at / DAY_MS)).padStart(8, '0')}`
}

function readDay(bytes: Uint8Array | undefined): Counts {
  return bytes === undefined ? NONE : { ...NONE, ...(JSON.parse(Buffer.from(bytes).toString()) as Partial<Counts>) }
}

function sumOf(one: Counts, other: Counts): Counts {
  return {
    jobs: one.jobs + other.jobs,
    withoutLimit: one.withoutLimit + other.withoutLimit,
    bestMicro: Math.max(one.bestMicro, other.bestMicro)
  }
}
