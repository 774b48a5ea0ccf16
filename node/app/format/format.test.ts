import test from 'ava'
import { coresAndMemory, units } from './gpus.ts'
import { fieldList, table } from './table.ts'
import { coloured, plain } from './text.ts'
import { ago, bytes, credits, duration, dateTime, hours, listed, shortPeer } from './units.ts'

const NONE = { colors: { bold: (text: string) => text, dim: (text: string) => text } } as never
const ESC = String.fromCharCode(27)

test('durations, sizes, prices and lists are printed as people write them', (t) => {
  t.deepEqual([0.42, 7, 420, 12_340, 65_000, 3_600_000, 90_000_000].map(duration), [
    '0.4 ms',
    '7 ms',
    '0.42 s',
    '12.3 s',
    '1 min 5 s',
    '1 h',
    '1 d 1 h'
  ])
  t.deepEqual([0, 999, 1234, 123_456, 80e9].map(bytes), ['0 B', '999 B', '1.2 kB', '123 kB', '80.0 GB'])
  t.deepEqual([0, 250_000, 1_500_000, 833].map(credits), ['0', '0.25', '1.5', '0.000833'])
  t.deepEqual([[], ['a'], ['a', 'b'], ['a', 'b', 'c']].map(listed), ['', 'a', 'a and b', 'a, b and c'])
  t.deepEqual([0, 25_000, 600_000, 34_200_000].map(hours), ['0 h', '25 s', '0.2 h', '9.5 h'])
  t.is(ago(0, 125_000), '2 min 5 s ago')
  t.is(ago(0, 8000), '8 s ago')
  t.is(shortPeer('12D3KooWRm8J3iL796zPFi2EtGGtUJn58AG67gcRGJWBc3hzBpcX'), '…c3hzBpcX')
  t.regex(dateTime(Date.now()), /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/)
})

test('equal units are counted, and a CPU is a unit too', (t) => {
  const gpu = {
    unit: 'claimed:0',
    model: 'a100',
    vramMib: 81_920,
    memoryGb: 80,
    claimed: true,
    cpus: 4,
    memoryMib: 8192
  }
  t.is(units([gpu, { ...gpu, unit: 'claimed:1' }]), '2 × A100 80GB (claimed)')
  t.is(units([{ ...gpu, unit: 'cpu:0' }]), 'CPU')
  t.is(coresAndMemory([gpu, gpu]), '8 cores, 17 GB')
})

test('text from others cannot move the cursor, set a title or write to the clipboard', (t) => {
  t.is(plain(`a${ESC}[2Jb${ESC}]0;title\u0007c\rd\ne\tf`), 'abcde\tf')
  t.is(coloured(`${ESC}[31mred${ESC}[2J${ESC}[0m`), `${ESC}[31mred${ESC}[0m${ESC}[0m`)
  t.is(coloured('no colour\u009b'), 'no colour')
})

test('a table has no frame and no trailing spaces', (t) => {
  const text = table(
    NONE,
    [{ head: 'NAME' }, { head: 'N', right: true }],
    [
      ['alice', '1'],
      ['b', '20']
    ]
  )
  t.is(text, 'NAME    N\nalice   1\nb      20')
})

test('in a terminal, a table is no wider than it: sentences are wrapped, long columns cut, and others left out', (t) => {
  const columns = [
    { head: 'JOB' },
    { head: 'NODES', right: true, leaveOut: 1 },
    { head: 'RAN', leaveOut: 2 },
    { head: 'COMMAND', least: 10 }
  ]
  const rows = [['j-00112233445566aa', '2', '3 min', 'python train.py --epochs 100 --lr 0.1']]
  const at = (width: number): string[] =>
    table({ ...(NONE as object), isTerminal: true, width } as never, columns, rows).split('\n')
  for (const width of [100, 60, 42, 30]) for (const line of at(width)) t.true(line.length <= width, `${width}: ${line}`)
  t.regex(at(100)[1] ?? '', /--lr 0\.1$/)
  t.deepEqual(at(60)[1], 'j-00112233445566aa      2  3 min  python train.py --epochs …')
  t.deepEqual(at(36), ['JOB                 COMMAND', 'j-00112233445566aa  python train.py…'])
  const whole = table({ ...(NONE as object), isTerminal: false, width: 20 } as never, columns, rows)
  t.regex(whole, /--lr 0\.1$/, 'a pipe gets everything')
  const said = [['goodput', 'Part of the time under leases that was useful work.']]
  t.is(
    table(
      { ...(NONE as object), isTerminal: true, width: 34 } as never,
      [{ head: 'METRIC' }, { head: 'WHAT', wraps: true }],
      said
    ),
    'METRIC   WHAT\ngoodput  Part of the time under\n         leases that was useful\n         work.'
  )
})

test('a field list leaves out empty values and indents further lines', (t) => {
  t.is(fieldList(NONE, { a: 'x\ny', none: '', long: 'z' }), 'a     x\n      y\nlong  z')
})
