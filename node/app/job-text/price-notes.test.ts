import test from 'ava'
import type { ApiClient } from '../http/client.ts'
import { detachedPrices, priceNotes } from './price-notes.ts'
import { priceField } from './prices.ts'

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
    'at 1.00 USD per hour for one job, the rest of your monthly limit (10.00 USD) pays for about 9 h 59 min'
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
    'small: at 1.00 USD per hour for one job, --max-cost (2.00 USD) pays for about 1 h 59 min',
    'large: at 1.00 USD per hour for one job, the rest of your monthly limit (10.00 USD) pays for about 9 h 59 min',
    'resumed: at 1.00 USD per hour for one job, the rest of --max-cost (3.00 USD) pays for about 2 h 59 min'
  ])
})

test('a limit in credits is not shown as money', (t) => {
  const part = { name: 'a', prices, maxCostMicro: 5_000_000, limitUnit: 'credits' }
  t.deepEqual(priceNotes([part], month), ['price: 1.00 USD per hour for each GPU or CPU machine'])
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
})

test('a replica with four GPUs costs four times the price, and uses up a limit four times as fast', (t) => {
  t.deepEqual(priceNotes([{ name: 'a', prices, unitsPerJob: 4 }], month, 'replica'), [
    'price: 1.00 USD per hour for each GPU or CPU machine, so 4.00 USD for 4',
    'at 4.00 USD per hour for one replica, the rest of your monthly limit (10.00 USD) pays for about 2 h 29 min'
  ])
})

test('a price that is shown later is that of the submission, and finished work has no ceiling', (t) => {
  const view = { prices: [...prices, { lowestMicro: 2_000_000, highestMicro: 2_000_000 }], isPriceCeiling: true }
  const price = '1.00 USD or 2 credits per hour for each GPU or CPU machine at submission'
  t.true(priceField({ ...view, phase: 'running' }).startsWith(`${price}\nprice ceiling: 1.00 USD or 2 credits,`))
  for (const end of [{ phase: 'ended' }, { phase: 'done' }, { state: 'stopped' }, { state: 'failed' }])
    t.is(priceField({ ...view, ...end }), price)
})
