import test from 'ava'
import { chargedText } from './hosted.ts'

test("a person's total names money, and credits only if there are any", (t) => {
  const paid = { amountMicro: 0, money: { micro: 1_185_000, currency: 'USD' } }
  t.is(chargedText([paid, paid]), '2.37 USD')
  t.is(chargedText([paid, paid, { amountMicro: 2_000_000 }]), '2.37 USD and 2 credits')
})
