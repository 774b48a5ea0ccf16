import test from 'ava'
import type { MapView } from '../../../workloads/maps/setup.ts'
import { progressText } from './text.ts'

test('a map looks for providers only while it has none and needs one', (t) => {
  const text = (done: number, provider: string): string => {
    const workers = [{ job: 'j-1', state: 'placing', provider, done }]
    return progressText({ pieces: 3, done, failed: 0, spentMicro: 0, note: '', workers } as MapView)
  }
  t.is(text(0, ''), '0 of 3 done; looking for providers')
  t.is(text(0, 'lab-0'), '0 of 3 done; starting on providers')
  t.is(text(3, ''), '3 of 3 done; finishing')
})
