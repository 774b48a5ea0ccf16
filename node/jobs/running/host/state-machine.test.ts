import test from 'ava'
import { DAY_MS, HOUR_MS } from '../../../core/text/duration.ts'
import { termsOf } from './state-machine.ts'

test('settings above what providers grant ask for the most that they grant, and others for what they say', (t) => {
  const terms = termsOf({ phaseTimeoutMs: 90_000, orphanMs: DAY_MS, retentionMs: 30 * DAY_MS })
  t.deepEqual(terms, { phaseTimeoutMs: 90_000, orphanMs: HOUR_MS, retentionMs: 7 * DAY_MS })
})
