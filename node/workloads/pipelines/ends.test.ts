import test from 'ava'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import { stopReason } from '../../../protocol/messages/owner-stop.ts'
import { afterJob } from './ends.ts'

const ROWS = [
  { title: 'queues again although it has no losses left', price: 1, phase: 'waiting' },
  { title: 'fails after too many preemptions', price: 1, ownerStops: 20, phase: 'failed' },
  { title: 'with maxCost queues again if it ran for free', price: 0, maxCostMicro: 5, phase: 'waiting' },
  { title: 'does not spend its maxCost twice', price: 1, maxCostMicro: 5, phase: 'failed' }
]

for (const { title, price, ownerStops, maxCostMicro, phase } of ROWS)
  test(`a preempted step ${title}`, (t) => {
    const step = { losses: 3, ownerStops, job: { maxCostMicro, needs: { minNodes: 0 } } }
    const members = [{ name: 'anna', roles: ['driver'], priceMicroPerGpuHour: price }]
    const view = { outcome: outcomeOf('driver-lost', stopReason('reclaimed'), 'anna'), startedAt: 1, members }
    t.like(afterJob(step as never, view as never, { providers: [] } as never), { phase, losses: 3 })
  })
