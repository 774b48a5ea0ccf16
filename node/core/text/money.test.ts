import test from 'ava'
import { formatAmount, formatTotal, parseAmount } from './money.ts'

test('an amount is read exactly, with or without a currency', (t) => {
  t.deepEqual(parseAmount('0.40USD'), { micro: 400_000, currency: 'USD' })
  t.deepEqual(parseAmount('1.005 eur'), { micro: 1_005_000, currency: 'EUR' })
  t.deepEqual(parseAmount('.5TEST'), { micro: 500_000, currency: 'TEST' })
  t.deepEqual(parseAmount('999999999.999999'), { micro: 999_999_999_999_999 })
})

test('an amount that could be misread is refused', (t) => {
  for (const text of ['', '.', 'USD', '1,000USD', '$1', '-1USD', '1UDS', '0.0000001USD', '1000000000USD'])
    t.is(parseAmount(text), undefined, text)
})

test('an amount is printed without rounding', (t) => {
  t.is(formatAmount(400_000, 'USD'), '0.40 USD')
  t.is(formatAmount(-6_667, 'EUR'), '-0.006667 EUR')
  t.is(formatAmount(10_000_000, 'USD'), '10.00 USD')
  t.is(formatAmount(1_500_000), '1.5 credits')
})

test('a total is rounded to cents, but never to zero', (t) => {
  t.is(formatTotal(4_129_740, 'USD'), '4.13 USD')
  t.is(formatTotal(1_005_000, 'USD'), '1.01 USD')
  t.is(formatTotal(-1_005_000, 'USD'), '-1.01 USD')
  t.is(formatTotal(5_000, 'USD'), '0.01 USD')
  t.is(formatTotal(400, 'USD'), '0.0004 USD')
  t.is(formatTotal(0, 'USD'), '0.00 USD')
  t.is(formatTotal(1_499_999), '1.5 credits')
})
