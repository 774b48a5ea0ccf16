import test from 'ava'
import fc from 'fast-check'
import { createBans } from './peers/bans.ts'
import { createLimiter } from './limiter.ts'

test('of 2,000 bad messages a second, at most 50 are checked in any second', (t) => {
  let now = 0
  const limiter = createLimiter({ monoMs: () => now })
  const checkedAt: number[] = []
  for (; now < 5000; now += 0.5) {
    if (!limiter.admit('bad')) continue
    checkedAt.push(now)
    limiter.checked('bad', 'reject')
  }
  for (const from of checkedAt) t.true(checkedAt.filter((at) => at >= from && at < from + 1000).length <= 50)
  t.is(limiter.checks, checkedAt.length)
})

test('in any mix of messages, at most 50 bad ones are checked in any second', (t) => {
  fc.assert(
    fc.property(
      fc.array(fc.record({ gap: fc.integer({ min: 0, max: 20 }), bad: fc.boolean() }), { maxLength: 600 }),
      (sent) => {
        let now = 0
        const limiter = createLimiter({ monoMs: () => now })
        const bad: number[] = []
        for (const message of sent) {
          now += message.gap
          if (!limiter.admit('p')) continue
          limiter.checked('p', message.bad ? 'reject' : 'accept')
          if (message.bad) bad.push(now)
        }
        for (const from of bad) t.true(bad.filter((at) => at >= from && at < from + 1000).length <= 50)
      }
    )
  )
  t.pass()
})

test('honest peers are served while many others send bad messages', (t) => {
  let now = 0
  const limiter = createLimiter({ monoMs: () => now })
  let honest = 0
  for (; now < 3000; now += 1) {
    for (let i = 0; i < 100; i++) if (limiter.admit(`bad${i}`)) limiter.checked(`bad${i}`, 'reject')
    if (now % 100 === 0 && limiter.admit('honest')) {
      limiter.checked('honest', 'accept')
      honest += 1
    }
  }
  t.true(honest >= 29, `${honest} of 30`)
})

test('an honest burst only uses the message allowance, and `waitMs` says when to continue', (t) => {
  let now = 0
  const limiter = createLimiter({ monoMs: () => now })
  for (let i = 0; i < 400; i++) t.true(limiter.admit('p'))
  t.false(limiter.admit('p'))
  t.is(limiter.waitMs('p'), 5)
  now += 5
  t.true(limiter.admit('p'))
})

test('a large message costs as much as the signatures that fit into it', (t) => {
  let now = 0
  const limiter = createLimiter({ monoMs: () => now })
  t.true(limiter.admit('p', 512 * 1024))
  t.false(limiter.admit('p', 512 * 1024))
  t.true(limiter.admit('p', 100))
  now += limiter.waitMs('p', 512 * 1024)
  t.true(limiter.admit('p', 512 * 1024))
})

test('bans double from 15 s, and all can be lifted', (t) => {
  let now = 0
  const banned: number[] = []
  const bans = createBans({ monoMs: () => now, strikes: 2, onBan: (_, ms) => banned.push(ms) })
  t.false(bans.strike('p', 'x'))
  t.true(bans.strike('p', 'x'))
  t.true(bans.isBanned('p'))
  now += 15_000
  t.false(bans.isBanned('p'))
  bans.strike('p', 'x')
  bans.strike('p', 'x')
  t.deepEqual(banned, [15_000, 30_000])
  t.deepEqual(bans.list(), ['p'])
  bans.lift()
  t.deepEqual(bans.list(), [])
  bans.strike('p', 'x')
  bans.strike('p', 'x')
  t.is(banned.at(-1), 60_000, 'earlier bans still count')
})

test('rare offences lead to no ban, and after an hour without one the count starts anew', (t) => {
  let now = 0
  const banned: number[] = []
  const bans = createBans({ monoMs: () => now, strikes: 3, onBan: (_, ms) => banned.push(ms) })
  for (let i = 0; i < 9; i++, now += 31_000) t.false(bans.strike('p', 'x'))
  for (let i = 0; i < 3; i++) bans.strike('p', 'x')
  now += 3_700_000
  for (let i = 0; i < 3; i++) bans.strike('p', 'x')
  t.deepEqual(banned, [15_000, 15_000])
})
