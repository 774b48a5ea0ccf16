import test from 'ava'
import { WALLET } from '../../../protocol/provider/lease/_paid.ts'
import type { ProviderLive } from '../../../protocol/provider/state.ts'
import type { Config } from '../../core/config/index.ts'
import { scratch } from '../../files/data/_sets.ts'
import { checkChargeable, priceWarnings } from './charging.ts'

const PRICE = { priceMicroPerGpuHour: 1, currency: 'USD' }

test('a pool can charge credits, but no money', async (t) => {
  const config = { dataDir: await scratch(t), network: 'lab' } as Config
  const pool = { ...config, pool: 'pool.json' } as Config
  t.notThrows(() => checkChargeable(config, PRICE))
  t.notThrows(() => checkChargeable(pool, { priceMicroPerGpuHour: 1 }))
  t.throws(() => checkChargeable(pool, PRICE), { message: /cannot charge money/ })
})

test('the owner is warned of a price that nobody pays, or can pay', (t) => {
  for (const [changes, rest, warning] of [
    [{}, {}, /^strangers' jobs are refused/],
    [{}, { wallet: WALLET }, /^$/],
    [{}, { isPrivate: true }, /^$/],
    [{ currency: 'TEST' }, { isPrivate: true }, /^paid jobs are refused/],
    [{ currency: undefined }, {}, /^$/],
    [{ offering: false }, {}, /^$/],
    [{ allow: ['ben'] }, {}, /^$/],
    [{ allow: ['self', 'me', 'friends', 'anna'] }, {}, /^nobody pays/],
    [{ allow: ['friends'], chargeFriends: true }, {}, /^$/]
  ] as const) {
    const settings = { ...PRICE, offering: true, allow: ['*'], friends: ['anna'], ...changes }
    t.regex(priceWarnings({ settings, ...rest } as unknown as ProviderLive, 'self').join(), warning)
  }
})
