import test from 'ava'
import { ExitStreak } from './exit-streak.ts'

const ready = (id: string, isStable = false) => ({ id, state: 'ready' as const, isStable })

for (const [title, wasReady, replica, backoffMs] of [
  ['a later replica that is ready ends the backoff', false, ready('later'), 0],
  ['a later replica that still loads does not', false, { ...ready('later'), state: 'loading' }, 4_000],
  ['nor does one that ran all along', false, ready('earlier', true), 4_000],
  ['in a crash loop, being ready is not enough', true, ready('later'), 4_000],
  ['a stable replica ends a crash loop', true, ready('later', true), 0]
] as const)
  test(title, (t) => {
    const streak = new ExitStreak()
    for (let exits = 0; exits < 3; exits++) streak.add({ others: [ready('earlier')], wasReady })
    streak.observe([replica])
    t.is(streak.backoffMs, backoffMs)
  })
