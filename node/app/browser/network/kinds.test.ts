import test from 'ava'
import type { ProviderListing } from '../../../jobs/node.ts'
import { kindsOf, pricesText } from './kinds.ts'

function listing(priceMicroPerGpuHour: number, currency?: string): ProviderListing {
  const units = [{ unit: 'GPU-0', model: 'h100', vramMib: 81_920, memoryGb: 80, claimed: false }]
  const advert = { units, freeUnits: 1, notes: {}, priceMicroPerGpuHour, payment: currency && { currency } }
  return { advert } as unknown as ProviderListing
}

test('prices in different units are not compared', (t) => {
  const paid = [listing(500_000, 'USD'), listing(2_000_000), listing(400_000, 'USD')]
  t.is(pricesText(kindsOf(paid)[0]!), '2 credits or 0.40 USD to 0.50 USD')
  t.is(pricesText(kindsOf([...paid, listing(0)])[0]!), 'up to 2 credits or 0.40 USD to 0.50 USD')
  t.is(pricesText(kindsOf([listing(400_000, 'USD'), listing(0)])[0]!), 'free of charge, or 0.40 USD')
  t.is(pricesText(kindsOf([listing(0)])[0]!, ' per hour'), 'free of charge')
})
