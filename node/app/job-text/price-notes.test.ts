import test from 'ava'
import type { ApiClient } from '../http/client.ts'
import { detachedPrices, priceNotes } from './price-notes.ts'

const prices = [{ currency: 'USD', lowestMicro: 1_000_000, highestMicro: 1_000_000 }]
const month = { month: '2027-01', limit: { micro: 10_000_000, currency: 'USD' }, spent: [] }

/** A node that answers with these views in turn, and then fails. */
function clientOf(limit: object, ...views: object[]): ApiClient {
  const $get = async (): Promise<Response> => {
    if (views.length === 0) throw new Error('the node has stopped')
    return Response.json(views.shift())
  }
  return { limit: { $get: async () => Response.json(limit) }, jobs: { ':job': { $get } } } as unknown as ApiClient
}

test('the unit is named once, and the last minute of a limit is reserved', (t) => {
  t.deepEqual(priceNotes([{ name: 'a', prices, isPriceCeiling: true }], month), [
    'price: 1.00 USD per hour for each GPU or CPU machine',
    'price ceiling: 1.00 USD, also after a wait or a restart; --max-price replaces it',
    'at 1.00 USD, the rest of your monthly limit (10.00 USD) pays for about 9 h 59 min on one of them'
  ])
})

test('each part names the limit that it reaches first', (t) => {
  const parts = [
    { name: 'small', prices, maxCostMicro: 2_000_000 },
    { name: 'large', prices, maxCostMicro: 20_000_000 },
    { name: 'resumed', prices, maxCostMicro: 20_000_000, money: [{ currency: 'USD', spentMicro: 17_000_000 }] }
  ]
  t.deepEqual(priceNotes(parts, month), [
    'price: 1.00 USD per hour for each GPU or CPU machine',
    'small: at 1.00 USD, --max-cost (2.00 USD) pays for about 1 h 59 min on one of them',
    'large: at 1.00 USD, the rest of your monthly limit (10.00 USD) pays for about 9 h 59 min on one of them',
    'resumed: at 1.00 USD, the rest of --max-cost (3.00 USD) pays for about 2 h 59 min on one of them'
  ])
})

test('a detached job waits for its price only if it may spend money, and never fails', async (t) => {
  const offered = { name: 'a', phase: 'offered', isPriceCeiling: true }
  const inCredits = { ...offered, prices: [{ lowestMicro: 2_000_000, highestMicro: 2_000_000 }] }
  const textOf = async (limit: object, ...views: object[]): Promise<string> =>
    (await detachedPrices(clientOf(limit, ...views), 'j-1')).lines.join('\n')
  t.regex(await textOf(month, offered, { ...offered, prices }), /^price: 1.00 USD/)
  t.regex(await textOf({}, inCredits), /^price: 2 credits/)
  t.is(await textOf({}, offered, inCredits), '')
  t.regex(await textOf(month, offered), /not known yet; `swarm job show j-1`/)
  t.is(await textOf(month, { name: 'a', phase: 'offered' }), '', 'an older node will never show it')
})
