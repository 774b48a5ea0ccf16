import test from 'ava'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import { serviceRateText } from './service.ts'

test('a rate that includes a replaced replica is not given as the lasting one', (t) => {
  const textWith = (...generations: number[]) =>
    serviceRateText({
      generation: 2,
      replicas: generations.map((generation) => ({ generation })),
      cost: [{ microPerHour: 800_000, currency: 'USD' }]
    } as ServiceView)
  t.is(textWith(2, 2), 'it costs 0.80 USD per hour, also while it is idle')
  t.regex(textWith(1, 2), /^it costs 0.80 USD per hour during the update/)
})
