import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { hoursAt, parseHours } from './hours.ts'

const local = (text: string) => new Date(text).getTime()
const at = (hours: string, text: string) => {
  const { isOpen, untilAt } = hoursAt(parseHours(hours) ?? [], local(text))
  return [isOpen, untilAt === undefined ? undefined : new Date(untilAt).toString().slice(0, 21)]
}

test('hours pass midnight, and the next change is known', (t) => {
  t.deepEqual(at('22-8', '2026-12-21T23:00'), [true, 'Tue Dec 22 2026 08:00'])
  t.deepEqual(at('22-8', '2026-12-22T07:59'), [true, 'Tue Dec 22 2026 08:00'])
  t.deepEqual(at('22-8', '2026-12-22T08:00'), [false, 'Tue Dec 22 2026 22:00'])
  t.deepEqual(at('12:30-14, 22-8', '2026-12-22T09:00'), [false, 'Tue Dec 22 2026 12:30'])
  t.deepEqual(at('22-24, 0-8', '2026-12-22T23:00'), [true, 'Wed Dec 23 2026 08:00'], 'ranges that touch are one')
})

test('a range belongs to the day on which it begins', (t) => {
  // 2026-12-25 is a Friday.
  t.deepEqual(at('mon-fri 18-8, sat-sun', '2026-12-25T19:00'), [true, 'Mon Dec 28 2026 00:00'])
  t.deepEqual(at('mon-fri 18-8', '2026-12-26T07:00'), [true, 'Sat Dec 26 2026 08:00'])
  t.deepEqual(at('mon-fri 18-8', '2026-12-28T07:00'), [false, 'Mon Dec 28 2026 18:00'], 'Sunday has no evening')
  t.deepEqual(at('fri-mon 0-24', '2026-12-28T07:00'), [true, 'Tue Dec 29 2026 00:00'])
  t.deepEqual(at('wed 3-4', '2026-12-23T04:00'), [false, 'Wed Dec 30 2026 03:00'], 'a week later')
})

test('a list of days shares the hours that follow it', (t) => {
  for (const [list, meaning] of Object.entries({
    'mon,wed,fri 8-12': 'mon 8-12, wed 8-12, fri 8-12',
    'Mon-Tue , thu22:30-8, sat,sun': 'mon-tue 22:30-8, thu 22:30-8, sat 0-24, sun 0-24',
    'mon,tue 8-9, wed,thu 9-10': 'mon 8-9, tue 8-9, wed 9-10, thu 9-10',
    'sat, sun, 22-8': 'sat 0-24, sun 0-24, 22-8'
  }))
    t.deepEqual(parseHours(list), parseHours(meaning) ?? [], list)
  t.deepEqual(at('mon,wed,fri 8-12', '2026-12-21T12:00'), [false, 'Wed Dec 23 2026 08:00'])
})

test('the hours hold on days on which the clock is changed', async (t) => {
  // Clocks in Berlin go forward on 2027-03-28 at 2:00, and back on 2026-10-25 at 3:00. Only a new process takes another zone.
  const program = `
    import { hoursAt, parseHours } from ${JSON.stringify(new URL('hours.ts', import.meta.url).href)}
    const lengths = ['2027-03-27', '2026-10-24', '2026-12-21'].map((day) => {
      const beginsAt = new Date(day + 'T22:00').getTime()
      return (hoursAt(parseHours('22-8'), beginsAt).untilAt - beginsAt) / 3_600_000
    })
    console.log(lengths.join())`
  const env = { ...process.env, TZ: 'Europe/Berlin' }
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], { env })
  t.is(stdout.trim(), '9,11,10')
})

test('hours without a gap never end', (t) => {
  for (const hours of ['', 'always', '0-24', 'mon-sun', '8-20, 20-8'])
    t.deepEqual(at(hours, '2026-12-22T09:00'), [true, undefined], hours)
})

test('what is no range of hours is not accepted', (t) => {
  for (const wrong of [
    '8',
    '8-8',
    '25-3',
    '8-24:30',
    '8:60-9',
    '8-9-10',
    'mon-foo 8-9',
    'moon',
    'always,mon 8-9',
    '22-8;',
    '-',
    ',',
    '24-3'
  ])
    t.is(parseHours(wrong), undefined, wrong)
})
