import test from 'ava'
import type { Price } from '../fit/price.ts'
import { compareForJob } from './sample.ts'

test('credits come first, then the currency of the job, then those that it cannot pay in', (t) => {
  const prices: Price[] = [
    { priceMicroPerGpuHour: 900 },
    { priceMicroPerGpuHour: 5, payment: { currency: 'EUR' } },
    { priceMicroPerGpuHour: 6, payment: { currency: 'EUR' } },
    { priceMicroPerGpuHour: 1, payment: { currency: 'USD' } }
  ]
  t.deepEqual(
    prices.toReversed().sort((a, b) => compareForJob({ pays: { currency: 'EUR' } }, a, b)),
    prices
  )
})
