import test from 'ava'
import type { UsageMeter } from '../../core/usage/view.ts'
import { processOutput } from '../terminal/output.ts'
import { hasUtf8, sparkLine } from './spark-line.ts'
import { idleText, usageTable } from './usage.ts'

const { out } = processOutput(false)

const GPU: UsageMeter = {
  unit: 'GPU-a',
  model: 'rtx4090',
  memoryTotalMib: 24_564,
  now: { utilisationPct: 97, memoryMib: 20_480, temperatureC: 71, powerW: 412.7 },
  mean: { utilisationPct: 81, memoryMib: 19_000, temperatureC: 68, powerW: 390 },
  peak: { utilisationPct: 100, memoryMib: 20_500, temperatureC: 74, powerW: 450 },
  series: { startAt: 0, everyMs: 10_000, utilisationPct: [0, 100] }
}
const CPU: UsageMeter = {
  unit: 'cpu',
  model: 'cpu',
  memoryTotalMib: 1024,
  now: { utilisationPct: 12 },
  mean: { utilisationPct: 10 },
  peak: { utilisationPct: 30 }
}

test.serial('each GPU has what it does now, the mean and the peak', (t) => {
  const before = process.env['LC_ALL']
  process.env['LC_ALL'] = 'C.UTF-8'
  t.teardown(() => (before === undefined ? delete process.env['LC_ALL'] : (process.env['LC_ALL'] = before)))
  t.is(
    usageTable(out, 'PROVIDER', [
      { name: 'amber-newt', meters: [GPU, CPU] },
      { name: 'old', meters: [] }
    ]),
    `
PROVIDER    UNIT            BUSY             MEMORY  TEMPERATURE          POWER  AVG BUSY
amber-newt  RTX4090  97/81/100 %  20/19/20 of 24 GB  71/68/74 °C  413/390/450 W  ▁█
            CPU       12/10/30 %                  –            –              –
each value: now/mean/peak`.slice(1)
  )
})

test('a job that has ended has no values of now, and one that nobody measured has no table', (t) => {
  const ended = usageTable(out, 'PROVIDER', [{ name: 'a', meters: [{ ...GPU, now: {} }] }])
  t.regex(ended, /\na .* 81\/100 %.*\neach value: mean\/peak$/)
  t.is(usageTable(out, 'PROVIDER', [{ name: 'a', meters: [] }]), '')
  t.is(usageTable(out, 'PROVIDER', []), '')
})

test('the GPUs of a large job share a row for each provider', (t) => {
  const meters = Array.from({ length: 8 }, (_, at) => ({ ...GPU, now: { utilisationPct: at < 4 ? 100 : 0 } }))
  const text = usageTable(out, 'PROVIDER', [
    { name: 'a', meters: [...meters, CPU] },
    { name: 'b', meters: [...meters, CPU] }
  ])
  t.is(text.split('\n').length, 6)
  t.regex(text, /a +8 × RTX4090 +50\/81\/100 %/)
})

test('a line of bars shows the mean of what shares a place, also without UTF-8', (t) => {
  t.is(sparkLine([0, 50, 100, null], 100, 10, true), '▁▅█ ')
  t.is(sparkLine([0, 50, 100, null], 100, 10, false), '_=# ')
  t.is(sparkLine([0, 100, 100, 100], 100, 2, true), '▅█')
  t.is(sparkLine([], 100, 10, true), '')
  t.true(hasUtf8({ LANG: 'en_GB.UTF-8' }))
  t.false(hasUtf8({ LC_ALL: 'C', LANG: 'en_GB.UTF-8' }))
  t.false(hasUtf8({}))
})

test('the reason why GPUs idle names the providers', (t) => {
  const nameOf = (peer: string) => ({ a: 'amber-newt', b: 'navy-finch' })[peer] ?? peer
  const idle = { peers: ['a'], busy: [], idleMs: 185_000 }
  t.is(
    idleText({ ...idle, reason: 'data', dataPct: 34 }, nameOf),
    'GPUs idle for 3 min on amber-newt: waiting for data (34 % transferred)'
  )
  t.is(
    idleText({ ...idle, reason: 'behind', busy: ['b'] }, nameOf),
    'GPUs idle for 3 min on amber-newt: one rank is behind: navy-finch is computing while the others wait'
  )
  t.is(
    idleText({ ...idle, reason: 'unused', peers: ['a', 'b', 'c', 'd'] }, nameOf),
    'GPUs idle for 3 min on 4 providers: the program uses no GPU'
  )
})
