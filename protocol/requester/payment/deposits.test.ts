import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { specOf } from '../_script.ts'
import { CHANNEL, Payer } from './_paying.ts'

const MINUTE = 60_000

function declaring(durationMs: number, termMs = 7 * 24 * 60 * MINUTE, over: Partial<JobSpec> = {}): JobSpec {
  const spec = specOf(over)
  return { ...spec, needs: { ...spec.needs, durationMs, termMs } }
}

// The price is a millionth per millisecond, and each deposit includes a minute of reserve.
const ROWS: Array<[title: string, spec: JobSpec, minutes: number, limitMinutes?: number]> = [
  ['an hour if the job declares nothing', declaring(0), 61],
  ['a short declared time and ten minutes', declaring(2 * MINUTE), 13],
  ['a long declared time and ten minutes', declaring(180 * MINUTE), 191],
  ['at most a day', declaring(3000 * MINUTE), 1441],
  ['little more than --max-time', declaring(0, 5 * MINUTE), 16],
  ['no more than --max-cost', declaring(0, undefined, { maxCostMicro: 8 * MINUTE }), 8],
  ['half of a tight limit', declaring(0), 41, 81]
]

for (const [title, spec, minutes, limitMinutes = 10_000] of ROWS)
  test(`the first deposit, and the plan's, is ${title}`, (t) => {
    const payer = new Payer(CHANNEL, limitMinutes * MINUTE).ceiling(10_000 * MINUTE)
    payer.offered(['p1'], spec).pass(200).grant('p1')
    t.deepEqual(
      payer.deposits.map((micro) => Math.round(micro / 1000)),
      [minutes * 60]
    )
    t.is(payer.job().plan[0]?.depositMicro, payer.deposits[0])
  })

test('a job that outruns its declared time is topped up for an hour, and goes on', (t) => {
  const payer = new Payer(CHANNEL).ceiling(50_000_000).running(['p1'], declaring(MINUTE))
  t.is(payer.work(5 * 60).deposits.length, 1)
  const [, second = 0, third] = payer.work(15 * 60).deposits
  t.is(Math.round(second / MINUTE), 6 + 61)
  t.is(third, undefined)
  t.falsy(payer.job().stopAsked)
})
