import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { MonthlyTraffic } from './traffic.ts'

test('traffic counts over restarts, until the month is over', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-traffic-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  let now = new Date(2026, 11, 30).getTime()
  let bytes = 500
  const open = () =>
    new MonthlyTraffic({ file: join(dir, 'traffic.json'), limitBytes: 1000, now: () => now, total: () => bytes })
  const first = open()
  bytes += 600
  t.is(first.usedBytes, 600)
  t.false(first.isUsedUp)
  first.save()
  bytes = 0
  const later = open()
  bytes = 400
  t.true(later.isUsedUp)
  t.regex(later.reason ?? '', /used up; it is offered again on the first/)
  now = new Date(2027, 0, 1).getTime()
  bytes = 450
  t.is(later.usedBytes, 50)
  t.is(later.reason, undefined)
})
