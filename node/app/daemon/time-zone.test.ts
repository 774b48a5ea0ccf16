import { execFile } from 'node:child_process'
import { copyFileSync, existsSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'

const ZONES = '/usr/share/zoneinfo'
const withZones = existsSync(`${ZONES}/Europe/Berlin`) ? test : test.skip

/** The local hours at noon UTC, in January and July, a minute after `change`. Only a new process takes another TZ. */
async function hoursWith(TZ: string, change = ''): Promise<string> {
  const program = `
    import fs from 'node:fs'
    import { mock } from 'node:test'
    import { followTimeZone } from ${JSON.stringify(new URL('time-zone.ts', import.meta.url).href)}
    mock.timers.enable({ apis: ['setInterval'] })
    followTimeZone(() => console.log('warned'))
    ${change}
    mock.timers.tick(60_000)
    console.log([0, 6].map((month) => new Date(Date.UTC(2027, month, 1, 12)).getHours()).join())`
  const env = { ...process.env, TZ }
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env })
  return stdout.trim()
}

withZones('a TZ that names a file or a rule keeps summer time [needs tzdata]', async (t) => {
  const copy = join(await scratch(t), 'localtime')
  copyFileSync(`${ZONES}/Europe/Berlin`, copy)
  t.is(await hoursWith('<+03>-3'), '15,15')
  for (const zone of ['Europe/Berlin', copy, `:${ZONES}/Europe/Berlin`, 'CET-1CEST,M3.5.0/2,M10.5.0/3'])
    t.is(await hoursWith(zone), '13,14', zone)
})

withZones('a rule that no zone has is reported once [needs tzdata]', async (t) => {
  t.regex(await hoursWith('AAA-1BBB,M2.1.0,M8.1.0'), /^warned\n\d+,\d+$/)
})

withZones('the node follows a change of the zone [needs tzdata]', async (t) => {
  const link = join(await scratch(t), 'localtime')
  symlinkSync(`${ZONES}/Europe/Berlin`, link)
  const path = JSON.stringify(link)
  t.is(await hoursWith(link, `fs.rmSync(${path}); fs.symlinkSync('${ZONES}/Asia/Tokyo', ${path})`), '21,21')
})
