import test from 'ava'
import { withTotalGpus } from '../../fit/total.ts'
import type { UnitOffer } from '../../messages/messages.ts'
import { bidOf, needsOf, Script, specOf, submitOf, unit } from '../_script.ts'

function unitsOf(length: number): UnitOffer[] {
  return Array.from({ length }, (_, index) => ({ ...unit, unit: `GPU-${index}`, model: 'a100' }))
}

/** A job for `totalGpus`, after these providers have bid with `[GPUs, price]`. */
function awarded(totalGpus: number, providers: Record<string, [number, number]>): Script {
  const script = new Script().input(submitOf(specOf({ needs: withTotalGpus(needsOf(), totalGpus) })))
  script.candidates(Object.keys(providers))
  for (const [peer, [count, priceMicroPerGpuHour]] of Object.entries(providers)) {
    const units = unitsOf(count)
    const gpuCounts = units.map((_, index) => ({ count: index + 1, isFree: true }))
    script.receive(peer, bidOf({ units, gpuCounts, priceMicroPerGpuHour }))
  }
  return script.pass(1_000)
}

function planOf(script: Script): Array<[string, number]> {
  return script.job().plan.map(({ peer, units }) => [peer, units.length])
}

test('of equally many providers, the cheaper one gets more GPUs and leads', (t) => {
  t.deepEqual(planOf(awarded(6, { dear: [4, 2], cheap: [4, 1], small: [1, 0] })), [
    ['cheap', 4],
    ['dear', 2]
  ])
})

test('a grant of another count than planned is released, and never committed', (t) => {
  for (const count of [1, 3]) {
    const script = awarded(6, { large: [4, 0], small: [2, 0] }).grant('large', 7, {
      units: unitsOf(4),
      priceMicroPerGpuHour: 0
    })
    script.grant('small', 7, { units: unitsOf(count), priceMicroPerGpuHour: 0 })
    t.deepEqual(script.sent('commit'), [])
    t.true(script.sent('release').some(({ to }) => to === 'small'))
    t.is(script.job().state, 'waiting')
  }
})
