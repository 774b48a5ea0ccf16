import test from 'ava'
import { hasCeiling, highestPriceMicro, priceRanges } from './prices.ts'

test('the price at submission is a ceiling unless the user has set a limit', (t) => {
  const needs = { maxPriceMicroPerGpuHour: 0 }
  t.true(hasCeiling({ needs }))
  for (const limit of [{ needs: { maxPriceMicroPerGpuHour: 1 } }, { maxCostMicro: 0 }, { hasWorkloadLimit: true }])
    t.false(hasCeiling({ needs, ...limit }))
})

test('each currency has its range, and work that was quoted without money may cost none', (t) => {
  const credits = { priceMicroPerGpuHour: 9 }
  const dollars = [5, 2].map((priceMicroPerGpuHour) => ({ priceMicroPerGpuHour, payment: { currency: 'USD' } }))
  const inCredits = { lowestMicro: 9, highestMicro: 9 }
  const ranges = priceRanges([credits, ...dollars], 'USD')
  t.deepEqual(ranges, [inCredits, { currency: 'USD', lowestMicro: 2, highestMicro: 5 }])
  t.deepEqual(
    [undefined, 'USD', 'EUR'].map((currency) => highestPriceMicro(ranges, currency)),
    [9, 5, 0]
  )
  t.deepEqual(priceRanges([credits], 'USD'), [inCredits, { currency: 'USD', lowestMicro: 0, highestMicro: 0 }])
  t.is(priceRanges(dollars, undefined).length, 1)
  t.deepEqual(priceRanges([], 'USD'), [])
})
