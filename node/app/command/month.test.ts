import test from 'ava'
import { monthOf } from './month.ts'

test('a month goes from its first moment to that of the next one, also over the new year', (t) => {
  const december = monthOf('2026-12', new Date())
  t.is(december.fromAt, new Date(2026, 11, 1).getTime())
  t.is(december.toAt, new Date(2027, 0, 1).getTime())
  t.is(monthOf(undefined, new Date(2026, 1, 14)).name, '2026-02')
  for (const wrong of ['2026', '2026-13', 'december'])
    t.throws(() => monthOf(wrong, new Date()), { message: /2026-12/ })
})
