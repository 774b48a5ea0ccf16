import test from 'ava'
import { affordableReplicas, type Cost, hourlyCost, priceLimit } from './budget.ts'

const needs = { gpus: undefined, nodes: 2, maxPriceMicroPerGpuHour: 0 }
const settled = (mostMicro: number): Cost => ({ mostMicro, isSettled: true })
const open = (mostMicro: number): Cost => ({ mostMicro, isSettled: false })

test('a replica costs what each provider bills for each GPU', (t) => {
  const unit = {} as Parameters<typeof hourlyCost>[0][number]['units'][number]
  t.is(
    hourlyCost([
      { units: [unit, unit], priceMicroPerGpuHour: 300 },
      { units: [unit], priceMicroPerGpuHour: 50 }
    ]),
    650
  )
})

test('the next replica may cost what is left, however many providers and GPUs it needs', (t) => {
  t.is(priceLimit(undefined, [], needs), 0, 'no budget, no limit')
  t.is(priceLimit(1000, [], needs), 500)
  t.is(priceLimit(1000, [], { ...needs, maxPriceMicroPerGpuHour: 70 }), 70)
  t.is(priceLimit(1000, [settled(900)], needs), 50)
  t.is(priceLimit(1000, [open(1000)], needs), undefined, 'the first one may still find a provider that takes all')
  t.is(priceLimit(10_000, [settled(100)], needs), 75, 'leaves room for others that start at the same time')
})

test('so many replicas are affordable as the dearest one allows', (t) => {
  t.is(affordableReplicas(undefined, [settled(900)]), Infinity)
  t.is(affordableReplicas(1000, []), Infinity, 'nobody knows yet what one costs')
  t.is(affordableReplicas(1000, [settled(300), settled(200)]), 3)
  t.is(affordableReplicas(1000, [settled(0)]), Infinity)
  t.is(affordableReplicas(1000, [settled(300), open(Infinity)]), 2, 'found after a restart of the node')
  t.is(affordableReplicas(100, [settled(300), settled(300)]), 0, 'the budget is smaller than before')
})
