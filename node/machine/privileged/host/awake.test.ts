import test from 'ava'
import { AwakeTimer } from './awake.ts'

/** Runs a timer under a clock that only the test moves, and returns when it fired. */
function firesAt(ms: number, stop?: { atMs: number; forMs: number }): number | undefined {
  const real = { setTimeout, now: performance.now.bind(performance) }
  const waiting: Array<{ dueMs: number; call: () => void }> = []
  let nowMs = 0
  let firedAt: number | undefined
  globalThis.setTimeout = ((call: () => void, afterMs: number) =>
    waiting.push({ dueMs: nowMs + afterMs, call })) as never
  performance.now = () => nowMs
  try {
    void new AwakeTimer(() => (firedAt = nowMs), ms)
    for (const { dueMs, call } of waiting) {
      nowMs = stop !== undefined && dueMs >= stop.atMs ? Math.max(dueMs, stop.atMs + stop.forMs) : dueMs
      call()
    }
    return firedAt
  } finally {
    globalThis.setTimeout = real.setTimeout
    performance.now = real.now
  }
}

test.serial('a deadline passes on time, and later by as long as the process stood still', (t) => {
  t.is(firesAt(15_500), 15_500)
  t.is(firesAt(15_500, { atMs: 3000, forMs: 600_000 }), 615_500)
})

test.serial('a deadline that passes while the process stands still leaves a moment to read the answer', (t) => {
  t.is(firesAt(500, { atMs: 400, forMs: 60_000 }), 61_400)
})
