import test from 'ava'
import { UsageError } from '../../node/app/command/errors.ts'
import { readArrivals } from './arrivals.ts'

for (const [what, text] of [
  ['plain lines', '0 # the first\n1.5\n90#\n'],
  ['a heading and quotes', '"arrival_s"\r\n"0"\r\n"1.5"\r\n"90"\r\n'],
  ['a column of a table', 'job;submit_time;gpus\na;0;8\nb;1,5;1\nc;90;2'],
  ['milliseconds since 1970', '1767434400000\n1767434401500\n1767434490000'],
  ['a table of R with names of rows', '"id" "time"\n"1" "a" 0\n"2" "b" 1.5\n"3" "c" 90\n'],
  ['a column of R with names of rows', '"time"\n"1" 0\n"2" 1.5\n"3" 90\n'],
  ['dates', 'time\n2026-01-03 10:00:00\n2026-01-03 10:00:01.5\n2026-01-03T10:01:30Z']
] as const) {
  test(`arrivals are read from ${what}`, (t) => t.deepEqual(readArrivals('a.txt', text), [0, 1_500, 90_000]))
}

test('arrivals that make no sense are refused with their line', (t) => {
  for (const [text, message] of [
    ['5\n3', /a\.txt, line 2: this time is earlier than the previous one: sort the lines/],
    ['1\n-2', /line 2: '-2' is not a time/],
    ['1\nsoon', /line 2: 'soon' is not a time/],
    ['1,2\n3,4', /line 1: which of the 2 columns has the times\?/],
    ['job,gpus\na,4', /line 1: which of the 2 columns/],
    ['job;time\na;3.600', /line 2: '3\.600' may have a point or comma between thousands/],
    ['0\n1,5\n3', /line 2: it has 2 columns, and line 1 has 1/],
    ['time\n0,5\n1,5', /line 2: it has 2 columns/],
    ['# nothing', /the file is empty/]
  ] as const)
    t.throws(() => readArrivals('a.txt', text), { instanceOf: UsageError, message }, text)
})
