import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { timeZoneOf } from './time-zone.ts'

test('the time zone is that of TZ, or the name of the file that it links to', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-zone-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'zoneinfo/Asia'), { recursive: true })
  writeFileSync(join(dir, 'zoneinfo/Asia/Kolkata'), '')
  symlinkSync('zoneinfo/Asia/Kolkata', join(dir, 'localtime'))
  const zones = ['Asia/Tokyo', ':Europe/Kyiv', 'JST-9', '', `:${dir}/localtime`].map((TZ) => timeZoneOf({ TZ }))
  t.deepEqual(zones, ['Asia/Tokyo', 'Europe/Kyiv', 'JST-9', 'UTC', 'Asia/Kolkata'])
})
