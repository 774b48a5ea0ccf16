import test from 'ava'
import { pointInTime } from '../../../jobs/fields/kinds.ts'
import { readAs } from './values.ts'

test('a deadline is the next such time of day, or a time from now', (t) => {
  const noon = new Date(2026, 4, 20, 12, 0, 5)
  const read = (value: string): number =>
    readAs(
      pointInTime(() => noon),
      '--by',
      value
    )
  const hoursLater = (value: string): number => (read(value) - noon.getTime()) / 3_600_000
  t.is(Math.round(hoursLater('18:00')), 6)
  t.is(Math.round(hoursLater('9:30') * 2), 43)
  t.is(hoursLater('90m'), 1.5)
  for (const wrong of ['24:00', '12:60', 'noon', '', '0s', '-1h'])
    t.throws(() => read(wrong), { message: /--by: '.*' is not accepted; use a time of day like 18:00/ })
})
