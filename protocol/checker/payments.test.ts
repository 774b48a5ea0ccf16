import test from 'ava'
import { checkHistory, type LogLine } from './checker.ts'

/** A millisecond costs one millionth. */
const LEASE = { lease: 'j/1@p', requester: 'r', units: 1, priceMicroPerGpuHour: 3_600_000, channel: 'c' }
const BOUNDS = { limitMicro: 50_000, ceilingMicro: 50_000, balanceMicro: 50_000 }
const DECEMBER = Date.UTC(2026, 11, 15)

function line(node: string, event: string, mono: number, fields: object = {}): LogLine {
  return { t: DECEMBER, mono, node, event: `sim:${event}`, ...LEASE, ...BOUNDS, ...fields }
}

function payment(ms: number, isReceipt: boolean): LogLine[] {
  return [
    line('r', 'usage-signed', ms, { unitMs: ms, isReceipt }),
    line('r', 'voucher-signed', ms, { totalMicro: ms }),
    line('p', 'usage-received', ms, { unitMs: ms, isReceipt }),
    line('p', 'voucher-received', ms, { totalMicro: ms })
  ]
}

/** A lease of 50 s that exactly reaches every bound. */
const PAID: LogLine[] = [
  line('p', 'work-began', 0),
  ...payment(20_000, false),
  line('p', 'work-ended', 50_000, { graceMs: 30_000 }),
  ...payment(50_000, true),
  line('p', 'claimed', 90_000, { totalMicro: 50_000, claimedMicro: 50_000 })
]
const BILLED: LogLine[] = PAID.filter(({ event }) => /work|usage/.test(event)).map((each) => ({
  ...each,
  channel: undefined
}))

function changed(lines: LogLine[], event: string, mono: number, fields: object): LogLine[] {
  return lines.map((each) => (each.event === `sim:${event}` && each.mono === mono ? { ...each, ...fields } : each))
}

const found = (lines: LogLine[]): string[] =>
  checkHistory(lines).map(({ invariant, message }) => `${invariant} ${message}`)

test('a lease that is paid in full violates nothing, in whatever order the nodes’ logs come', (t) => {
  for (const lines of [PAID, BILLED, PAID.toSorted((a, b) => a.node.localeCompare(b.node))])
    t.deepEqual(found(lines), [])
})

const DOCTORED: Record<string, LogLine[]> = {
  'I17 a voucher of c is 20001, above the signed usage of 20000': changed(PAID, 'voucher-signed', 20_000, {
    totalMicro: 20_001
  }),
  'I17 a voucher of c is 50000, above the ceiling of 49999': changed(PAID, 'voucher-signed', 50_000, {
    ceilingMicro: 49_999
  }),
  'I17 the spending of r in 2026-12 is 50001, above its limit of 50000': [
    ...PAID,
    line('r', 'usage-signed', 0, { lease: 'k/1@q', channel: undefined, unitMs: 1 })
  ],
  'I17 the claim on c is 50001, above the highest voucher of 50000': changed(PAID, 'claimed', 90_000, {
    claimedMicro: 50_001
  }),
  'I17 the delegate q signed for j/1@p': changed(BILLED, 'usage-signed', 20_000, { node: 'q' }),
  'I18 p has 20000 of a voucher for 50000 in c': changed(PAID, 'claimed', 90_000, { totalMicro: 20_000 }),
  'I18 p got 49999 for paid receipts of 50000 in c': changed(PAID, 'claimed', 90_000, { claimedMicro: 49_999 }),
  'I19 j/1@p ran 60010 ms unpaid': changed(BILLED, 'work-ended', 50_000, { graceMs: 30_010 }),
  'I19 j/1@p ran 70000 ms unpaid': changed(BILLED, 'usage-received', 20_000, { units: 2 }),
  'I19 j/1@p ran 62000 ms unpaid': [
    ...BILLED,
    line('p', 'work-ended', 55_000, { graceMs: 57_000, channel: undefined })
  ],
  'I19 j/1@p ran 61000 ms unpaid': [
    line('p', 'work-began', 0),
    line('p', 'usage-received', 61_000, { unitMs: 61_000, channel: undefined })
  ],
  'I19 c covers 100 of 19998 for work that is older than 60 s': changed(PAID, 'voucher-received', 20_000, {
    totalMicro: 100
  }),
  'I19 c covers 0 of 19998 for work that is older than 60 s': changed(PAID, 'voucher-received', 20_000, {
    balanceMicro: 0
  })
}

for (const [violation, lines] of Object.entries(DOCTORED))
  test(`finds: ${violation}`, (t) => t.deepEqual(found(lines), [violation]))

test('a statement counts in the month in which its lease ended, whenever it is signed', (t) => {
  const inJanuary = { channel: undefined, unitMs: 30_000, limitMicro: 50_000, t: Date.UTC(2027, 0, 2) }
  const receipts = (...ends: number[]) =>
    ends.map((endedAt, at) =>
      line('r', 'usage-signed', 0, { ...inJanuary, lease: `k/${at}@p`, isReceipt: true, endedAt })
    )
  const december = Date.UTC(2026, 11, 31)
  t.deepEqual(found(receipts(december, inJanuary.t)), [])
  t.regex(found(receipts(december, december)).join(), /2026-12/)
})

test('a voucher counts in the month in which it is signed', (t) => {
  const lines = changed(PAID, 'voucher-signed', 50_000, { limitMicro: 30_000 })
  t.is(found(lines).length, 1)
  t.deepEqual(found(changed(lines, 'voucher-signed', 50_000, { t: Date.UTC(2027, 0, 1) })), [])
})

test('a receipt for less than its renewals frees the difference', (t) => {
  const next = line('r', 'usage-signed', 0, { lease: 'k/1@p', channel: undefined, unitMs: 45_000 })
  t.deepEqual(found([...changed(BILLED, 'usage-signed', 50_000, { unitMs: 5_000 }), next]), [])
})

test('only the provider’s own stalled disk excuses a late stop, and only for as long as it lasted', (t) => {
  const late = changed(BILLED, 'work-ended', 50_000, { graceMs: 40_000 })
  const count = (node: string, forMs: number): number =>
    found([line(node, 'write-delayed', 0, { forMs }), ...late]).length
  t.deepEqual([count('p', 10_000), count('p', 9_000), count('r', 10_000)], [0, 1, 1])
})
