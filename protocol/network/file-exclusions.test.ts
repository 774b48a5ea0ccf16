import test from 'ava'
import { DAY_MS, fileOf, maintainer, MADE_AT } from './_maintainers.ts'
import {
  encodeExclusions,
  type Exclusion,
  activeExclusions,
  type FirstSeen,
  updateFirstSeen,
  readExclusions
} from './file-exclusions.ts'

const peer = maintainer(50).peer
const proof = new Uint8Array([1, 2, 3])
const unproven: Exclusion = { peer, why: 'sent junk to everybody', untilMs: MADE_AT + 90 * DAY_MS }
const proven: Exclusion = { ...unproven, untilMs: MADE_AT + 900 * DAY_MS, proof }
const file = fileOf()

test('an exclusion without a proof is refused if it lasts longer than 90 days', (t) => {
  t.deepEqual(readExclusions(encodeExclusions([unproven]), file), [unproven])
  t.deepEqual(readExclusions(encodeExclusions([proven]), file), [proven])
  const longer = { ...unproven, untilMs: unproven.untilMs + 1 }
  t.like(readExclusions(encodeExclusions([longer]), file), { field: 'exclusions' })
  t.like(readExclusions(encodeExclusions([{ ...unproven, why: ' ' }]), file), { field: 'exclusions' })
  t.like(readExclusions(encodeExclusions([unproven, unproven]), file), { field: 'exclusions' })
  t.like(readExclusions(new Uint8Array([255, 1]), file), { field: 'exclusions' })
})

/** On how many days of `days` a node holds to an exclusion that the maintainers sign anew each day. */
function daysExcluded(days: number, exclusion: (nowMs: number) => Exclusion, isProven = false): number {
  let firstSeen: FirstSeen = {}
  let excluded = 0
  for (let day = 0; day < days; day++) {
    const nowMs = MADE_AT + day * DAY_MS
    const list = [exclusion(nowMs)]
    firstSeen = updateFirstSeen(firstSeen, list, nowMs)
    excluded += activeExclusions(list, { firstSeen, nowMs, verify: () => isProven }).length
  }
  return excluded
}

test('maintainers who exclude somebody again and again without a proof get 90 days a year', (t) => {
  const renewed = (nowMs: number): Exclusion => ({ ...unproven, untilMs: nowMs + 90 * DAY_MS })
  t.is(daysExcluded(365, renewed), 90)
  t.is(
    daysExcluded(365, (nowMs) => ({ ...renewed(nowMs), proof })),
    90,
    'nor does a false proof help them'
  )
  t.is(
    daysExcluded(365, (nowMs) => ({ ...renewed(nowMs), proof }), true),
    365
  )
})

test('a clock that is a year off makes no exclusion longer', (t) => {
  const verify = () => false
  const heldAt = (nowMs: number, firstSeen: FirstSeen) =>
    activeExclusions([unproven], { firstSeen, nowMs, verify }).length
  const behind = MADE_AT - 365 * DAY_MS
  const seen = updateFirstSeen({}, [unproven], behind)
  t.is(heldAt(behind + 89 * DAY_MS, seen), 1)
  t.is(heldAt(behind + 91 * DAY_MS, seen), 0)
  // The clock was ahead, and then somebody set it right.
  const corrected = updateFirstSeen(updateFirstSeen({}, [unproven], MADE_AT + 365 * DAY_MS), [unproven], MADE_AT)
  t.is(corrected[peer], MADE_AT)
})
