import test from 'ava'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import { serviceRateText, warmText } from './service.ts'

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

test('warm hours are shown with their highest cost, which a budget caps', (t) => {
  const textWith = (fields: Partial<ServiceView>): string =>
    warmText({
      warm: { hours: 'mon-fri 8-24', hoursPerWeek: 80, isOpen: false },
      range: { min: 0, max: 4 },
      prices: [{ currency: 'USD', lowestMicro: 100_000, highestMicro: 200_000 }],
      unitsPerJob: 2,
      ...fields
    } as ServiceView)
  t.is(textWith({}), 'mon-fri 8-24: 80 hours a week for up to 32.00 USD')
  t.regex(textWith({ budget: { currency: 'USD', mostMicroPerHour: 300_000, spentMicroPerHour: 0 } }), /24.00 USD$/)
  t.is(
    textWith({ warm: { hours: 'auto', hoursPerWeek: 7, isOpen: false } }),
    'auto: 7 hours a week for up to 2.80 USD so far, and at most 168 hours a week for up to 67.20 USD'
  )
  t.regex(textWith({ range: { min: 1, max: 4 } }), /no effect/)
})
