import test from 'ava'
import { comparePairs } from './against.ts'

test('the sides take turns going first, and each ratio is that of one pair', async (t) => {
  const order: string[] = []
  const values = { commit: [1, 10, 100], checkout: [4, 30, 50] }
  const compared = await comparePairs(['a_s'], 3, async (side, pair) => {
    order.push(side)
    return { a_s: { value: values[side][pair - 1] ?? null, unit: 's' } }
  })
  t.deepEqual(order, ['commit', 'checkout', 'checkout', 'commit', 'commit', 'checkout'])
  t.deepEqual(compared, { a_s: { unit: 's', commit: 10, checkout: 30, ratio: 3, ratios: [4, 3, 0.5] } })
})

test('a side without a value fails the comparison, with its reason', async (t) => {
  const failing = comparePairs(['a_s'], 3, async () => ({ a_s: { value: null, unit: 's', reason: 'needs root' } }))
  await t.throwsAsync(failing, { message: 'the commit gave no a_s: needs root' })
})
