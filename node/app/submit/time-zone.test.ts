import { execFileSync } from 'node:child_process'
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

for (const TZ of ['CET-1CEST', '<-0930>9:30'])
  test(`with TZ=${TZ}, a command has the time of \`date\`, and its jobs get the rule`, (t) => {
    const program = `
      import { runCommand } from ${JSON.stringify(new URL('../cli/entry.ts', import.meta.url).href)}
      import { timeZoneOf } from ${JSON.stringify(new URL('time-zone.ts', import.meta.url).href)}
      await runCommand(['--version'], false)
      console.log(new Date().toTimeString().slice(12, 17), timeZoneOf(process.env))`
    const options = { env: { ...process.env, TZ }, encoding: 'utf8' } as const
    const output = execFileSync(process.execPath, ['--input-type=module', '-e', program], options)
    t.is(output.trim().split('\n').at(-1), `${execFileSync('date', ['+%z'], options).trim()} ${TZ}`)
  })
