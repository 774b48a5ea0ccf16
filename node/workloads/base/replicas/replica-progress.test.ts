import test from 'ava'
import type { MismatchFields } from '../../../../protocol/fit/mismatch.ts'
import type { JobFunnel } from '../../../jobs/job.ts'
import type { ProgramJob } from '../program-job.ts'
import { priceProblemText } from './replica-progress.ts'

const ROWS: Array<[mismatch: MismatchFields, maxPriceMicroPerGpuHour: number, text: RegExp]> = [
  [
    { field: 'priceMicroPerGpuHour', asked: '25000000', have: '36000000' },
    0,
    /cost 144.00 USD per hour, but --budget leaves 100.00 USD/
  ],
  [{ field: 'priceMicroPerGpuHour', asked: '25000000', have: '36000000' }, 40_000_000, /raise --budget$/],
  [
    { field: 'priceMicroPerGpuHour', asked: '1000000', have: '36000000' },
    1_000_000,
    /asks 36.00 USD .* --max-price is 1.00 USD/
  ],
  [{ field: 'ceiling', asked: '36 USD', have: '108 USD' }, 0, /above the ceiling.*it asks 108.00 USD per GPU hour/]
]

test('a workload that waits because of a price names that price and its own limit', (t) => {
  for (const [mismatch, maxPriceMicroPerGpuHour, text] of ROWS) {
    const funnel = { refusals: [{ code: 'price', count: 1, example: '', mismatch, limitUnit: 'USD' }] } as JobFunnel
    const job = { needs: { nodes: 2, gpus: { count: 2 }, limitUnit: 'USD', maxPriceMicroPerGpuHour } } as ProgramJob
    t.regex(priceProblemText(funnel, job), text)
  }
})
