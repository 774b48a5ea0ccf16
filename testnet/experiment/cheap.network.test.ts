import test from 'ava'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { createParts } from '../sim/parts.ts'
import { simulate } from '../sim/run.ts'
import { scenarioOf } from './_scenario.ts'

const MARKET = `phases: {init: 2m, transition: 10s, measure: 4m}
population:
  - {class: dear, count: 190, gpu: "A100:80GB:1", price: 3}
  - {class: cheap, count: 10, gpu: "A100:80GB:1", price: 1}
  - {class: requester, count: 20}
workload: {jobs: {every: 15s, duration: 5s, discovery: ideal}}`

for (const settings of [
  ['workload.jobs.prefer=cheap'],
  ['workload.jobs.prefer=cheap', 'workload.jobs.nodes=2'],
  ['workload.jobs.bids=200']
])
  test(`jobs find the few cheap providers with ${settings.join(' and ')}`, async (t) => {
    const { scenario } = scenarioOf(t, MARKET, {}, settings)
    const leases: number[] = []
    const onLine = ({ event }: LogLine, node: number): void => {
      if (event === 'lease:granted') leases.push(node)
    }
    const { violations } = await simulate(scenario, 1, { parts: createParts(scenario, { onLine }) })
    t.deepEqual(violations, [])
    const cheap = leases.filter((node) => node >= 190).length
    t.log(`${cheap} of ${leases.length} leases are cheap`)
    t.true(leases.length >= 5 && cheap >= 0.75 * leases.length)
  })
