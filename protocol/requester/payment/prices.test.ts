import test from 'ava'
import { priceMismatch } from '../../fit/price.ts'
import { refusal } from '../../messages/make.ts'
import { bidOf, needsOf, specOf } from '../_script.ts'
import { Payer, PRICE, STATEMENT } from './_paying.ts'
import { type Answer, answeredPrices, priceFields } from './prices.ts'

const costing = (priceMicroPerGpuHour: number, currency = 'USD') => ({ priceMicroPerGpuHour, payment: { currency } })
const rangeOf = (micro: number) => [{ currency: 'USD', lowestMicro: micro, highestMicro: micro }]
const BUSY = refusal('jobOffer', bidOf(), { code: 'busy', field: 'units' })

const ROWS: Array<[title: string, answers: Array<Answer['body']>, highest: number[]]> = [
  ['includes busy providers', [bidOf(costing(1)), BUSY, { ...BUSY, price: costing(2) }], [2]],
  ['ignores bids that do not fit', [bidOf(costing(1)), bidOf({ ...costing(9), units: [] })], [1]],
  ['ignores what cannot be paid', [bidOf(costing(1)), bidOf(costing(9, 'EUR'))], [1]],
  ['has what cannot be paid if there is nothing else', [bidOf(costing(9, 'EUR'))], [9]],
  ['in credits allows no money', [bidOf({ priceMicroPerGpuHour: 3 })], [3, 0]]
]

for (const [title, bodies, highest] of ROWS)
  test(`a quote ${title}`, (t) => {
    const ranges = answeredPrices(
      new Payer(STATEMENT),
      { spec: specOf() },
      bodies.map((body) => ({ peer: 'p1', body }))
    )
    t.deepEqual(
      ranges.map(({ highestMicro }) => highestMicro),
      highest
    )
  })

test('a job keeps its first prices, and awards nothing above them if they are its ceiling', (t) => {
  for (const [prices, hasCeiling, kept, awards] of [
    [rangeOf(PRICE).slice(1), true, PRICE, 1],
    [rangeOf(PRICE), true, PRICE, 1],
    [rangeOf(PRICE - 1), true, PRICE - 1, 0],
    [rangeOf(1), false, 1, 1]
  ] as const) {
    const job = new Payer(STATEMENT)
      .offered(['p1'], specOf({ prices, ...(hasCeiling && { hasCeiling }) }))
      .pass(200)
      .job()
    t.deepEqual(priceFields(job), { prices: rangeOf(kept), isPriceCeiling: hasCeiling })
    t.is(job.awards.length, awards)
    t.deepEqual(priceFields(job, []), {})
  }
})

test('--max-price admits free work, and prices up to it in its own currency', (t) => {
  for (const [maxPriceMicroPerGpuHour, limitUnit, micro, field] of [
    [0, undefined, 9, undefined],
    [0, 'USD', 9, undefined],
    [5, 'USD', 5, undefined],
    [5, 'EUR', 0, undefined],
    [5, 'USD', 6, 'priceMicroPerGpuHour'],
    [0, 'EUR', 1, 'limitUnit'],
    [5, undefined, 1, 'limitUnit']
  ] as const)
    t.is(
      priceMismatch(needsOf({ maxPriceMicroPerGpuHour, ...(limitUnit && { limitUnit }) }), costing(micro))?.field,
      field
    )
})
