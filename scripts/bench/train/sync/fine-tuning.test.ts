import test from 'ava'
import { secondsToLoss } from './fine-tuning.ts'

const run = { name: 'two', curve: [3, 2, 2.1, 1.9].map((loss, index): [number, number] => [10 * index, loss]) }

test('the first snapshot at or below the target counts', (t) => {
  t.is(secondsToLoss(run, 2), 10)
  t.is(secondsToLoss(run, 1.95), 30)
})

test('a target that is never reached, or needs no training, gives no time', (t) => {
  t.throws(() => secondsToLoss(run, 1.8), { message: /never reached/ })
  t.throws(() => secondsToLoss(run, 3), { message: /before it trained/ })
})
