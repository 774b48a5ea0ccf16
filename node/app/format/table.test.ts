import picocolors from 'picocolors'
import test from 'ava'
import { fits, table } from './table.ts'

const COLUMNS = [
  { head: 'JOB' },
  { head: 'NAME', leaveOut: 2, least: 4 },
  { head: 'STATE' },
  { head: 'PROVIDERS', leaveOut: 1 },
  { head: 'COMMAND', least: 10 }
]
const ROWS = [
  [
    'j-0011223344556677',
    'a-very-long-name-of-a-job',
    'succeeded',
    'alice, bob, carol',
    'python train.py --lr 0.1 --epochs 900'
  ],
  ['j-0011223344556688', 'eval', 'running', 'dave', 'python eval.py']
]

/** The lines of the table in a terminal of this width. */
function linesAt(width: number, isTerminal = true): string[] {
  return table({ colors: picocolors.createColors(false), isTerminal, width }, COLUMNS, ROWS).split('\n')
}

for (const width of [45, 60, 80, 100, 200]) {
  test(`with ${width} columns, each row has one line that fits`, (t) => {
    const lines = linesAt(width)
    t.is(lines.length, 3)
    for (const line of lines) t.true(line.length <= width, `${line.length}: ${line}`)
    t.regex(lines[1] ?? '', /^j-0011223344556677 .*succe/)
    t.regex(lines[1] ?? '', /python/)
  })
}

test('emoji, combining marks and wide characters take the columns that a terminal gives them', (t) => {
  for (const text of ['👩‍🔬e\u0301訓✅', 'a…→×–✓█'])
    t.deepEqual(
      [6, 7].map((width) => fits({ colors: picocolors, isTerminal: true, width }, text)),
      [false, true],
      text
    )
})

test('less important columns are left out first, and nothing is cut if there is room', (t) => {
  t.regex(linesAt(60)[0] ?? '', /^JOB +NAME +STATE +COMMAND$/)
  t.regex(linesAt(45)[0] ?? '', /^JOB +STATE +COMMAND$/)
  t.regex(linesAt(200)[1] ?? '', /alice, bob, carol +python train\.py --lr 0\.1 --epochs 900$/)
})

test('a file or a pipe gets everything', (t) => {
  t.regex(linesAt(60, false)[1] ?? '', /a-very-long-name-of-a-job .*--epochs 900$/)
})

test('a long table has its head once and the same columns in all lines', (t) => {
  const rows = Array.from({ length: 500 }, (_, at) => [at === 499 ? '訓練-training' : 'train', String(at)])
  const text = table({ colors: picocolors.createColors(false) }, [{ head: 'NAME' }, { head: 'STEP' }], rows)
  const lines = text.split('\n')
  t.is(lines.length, 501)
  t.deepEqual([lines[0], lines[1], lines[500]], ['NAME           STEP', 'train          0', '訓練-training  499'])
})
