import test from 'ava'
import { survivesAbsenceMs, UNATTENDED_TERMS } from './absence.ts'

const HOUR_MS = 3_600_000

test('a friend keeps an unattended job for its term', (t) => {
  t.is(survivesAbsenceMs(UNATTENDED_TERMS, { knowsRequester: true, maxMs: 0 }), Infinity)
})

test('an explicit hour is an hour for friends and strangers, unless the owner caps it', (t) => {
  for (const knowsRequester of [true, false]) {
    t.is(survivesAbsenceMs({ orphanMs: HOUR_MS }, { knowsRequester, maxMs: 0 }), HOUR_MS)
    t.is(survivesAbsenceMs({ orphanMs: HOUR_MS }, { knowsRequester, maxMs: 60_000 }), 60_000)
  }
})
