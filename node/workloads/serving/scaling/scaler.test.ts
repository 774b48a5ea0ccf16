import test from 'ava'
import { Scaler } from './scaler.ts'

test('a new program is not idle before it has answered, however long its first start takes', (t) => {
  const plan = { replicas: { min: 0, max: 2 }, maxRequests: 100, idleMs: 1000, hasAnswered: false }
  let now = 0
  const scaler = new Scaler({
    plan: () => plan,
    takeRequests: () => 0,
    held: () => 0,
    startMs: () => 1,
    forBatches: () => 0,
    affordable: () => Infinity,
    now: () => now,
    wallNow: () => now,
    onUsedHours: () => {},
    onDecision: () => {}
  })
  const wantedAt = (at: number): number => {
    now = at
    scaler.decideNow()
    return scaler.wanted
  }
  scaler.wantOne()
  t.is(wantedAt(60_000), 1)
  plan.hasAnswered = true
  t.is(wantedAt(60_500), 1)
  t.is(wantedAt(61_001), 0)
  plan.hasAnswered = false
  plan.replicas.max = 0
  t.is(wantedAt(62_000), 0, 'it rests')
})
