import test from 'ava'
import type { LogEvent } from '../../core/events/events.ts'
import { latestScalarsIn, scalarsIn } from './scalars.ts'

function batch(number: number, steps: number[], values: number[], summary = false): LogEvent {
  const curves = [{ run: '', tag: 'loss', steps, values }]
  return { event: 'job:scalars', attempt: 1, peer: 'a', number, curves, summary } as unknown as LogEvent
}

test('a resumed run replaces the later steps, so its curve ends with the latest value', (t) => {
  const events = [batch(1, [0, 1, 2, 3, 4], [0, 1, 2, 3, 4]), batch(2, [1, 3], [101, 103])]
  t.deepEqual(scalarsIn(events), [{ run: '', tag: 'loss', steps: [0, 1, 3], values: [0, 101, 103] }])
  t.like(latestScalarsIn(events), [{ step: 3, value: 103 }])
})

test('a summary fills a gap and keeps the detail around it', (t) => {
  const events = [batch(1, [0, 1], [0, 1]), batch(3, [8, 9], [8, 9]), batch(3, [0, 5, 9], [0, 5, 9], true)]
  t.deepEqual(scalarsIn(events)[0]?.values, [0, 1, 5, 8, 9])
})
