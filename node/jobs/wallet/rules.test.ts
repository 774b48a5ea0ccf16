import test from 'ava'
import type { Channel } from '../../../protocol/payment/channel.ts'
import type { Channels } from './channels.ts'
import { isClaimDue } from './claims.ts'
import { settingsOf } from './settings.ts'

test('dust in real money is claimed only when the owner asks', (t) => {
  const occasions = (unclaimedMicro: number, withdrawableAt?: number): string[] => {
    const channels = { currency: 'USD', view: () => ({ role: 'provider', unclaimedMicro, withdrawableAt }) }
    return (['urgent', 'daily', 'asked'] as const).filter((occasion) =>
      isClaimDue(channels as unknown as Channels, {} as Channel, occasion)
    )
  }
  t.deepEqual(occasions(0), [])
  t.deepEqual(occasions(19_999), ['asked'])
  t.deepEqual(occasions(20_000), ['daily', 'asked'])
  t.deepEqual(occasions(1999, 1), ['asked'])
  t.deepEqual(occasions(2000, 1), ['urgent', 'daily', 'asked'])
})

test('real money needs https unless the endpoint is on this machine', (t) => {
  const check = (rpc: string): unknown => settingsOf({ chain: 'base', rpc, realMoney: true }, undefined, '')
  for (const rpc of ['http://rpc.example', 'http://127.0.0.1.example']) t.throws(() => check(rpc), { message: /https/ })
  for (const rpc of ['https://rpc.example', 'http://[::1]:8545']) t.notThrows(() => check(rpc))
})
