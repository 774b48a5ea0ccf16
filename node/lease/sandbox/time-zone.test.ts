import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import ava from 'ava'
import { withZoneRule, zoneRuleOf } from './time-zone.ts'

const test = existsSync('/usr/share/zoneinfo/Europe/Berlin') && process.platform === 'linux' ? ava : ava.skip

test("[needs tzdata] a machine without the zone's file has the same winter and summer time", (t) => {
  const env = { TZ: 'Europe/Berlin' }
  const rule = zoneRuleOf(env.TZ)
  const offsets = ['2030-01-01', '2030-07-01'].map((day) => {
    const variables = { ...withZoneRule(env, rule, '/nowhere'), TZDIR: '/nowhere' }
    return execFileSync('/bin/date', ['-d', day, '+%z'], { env: variables, encoding: 'utf8' }).trim()
  })
  t.deepEqual(offsets, ['+0100', '+0200'])
  t.deepEqual(withZoneRule(env, rule), env)
  for (const zone of ['UTC', 'JST-9', 'Europe', '../zoneinfo/Europe/Berlin']) t.is(zoneRuleOf(zone), undefined)
})
