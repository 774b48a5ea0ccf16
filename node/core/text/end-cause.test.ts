import test from 'ava'
import { EndCause } from '../../../protocol/messages/messages.ts'
import { unpaidReason } from '../../../protocol/requester/payment/obstacles.ts'
import { causeName, causeText } from './end-cause.ts'

test('a job that this node stopped names its limit, and only one that a provider ended is unpaid', (t) => {
  const textOf = (obstacle: Parameters<typeof unpaidReason>[0], peer = ''): string =>
    causeText({ cause: 'unpaid', ...unpaidReason(obstacle, 'anna'), peer })
  t.is(textOf('maxCost'), 'stopped at --max-cost')
  t.is(textOf('limit'), 'stopped at the monthly limit')
  t.is(textOf('trust'), "stopped at the provider's allowance")
  t.is(textOf('limit', 'anna'), 'unpaid')
})

test('causes are shown in words, also those of newer versions', (t) => {
  for (const cause of Object.values(EndCause)) t.notRegex(causeText({ cause, detail: '', peer: '' }), /-|driver|term /)
  t.is(causeName('disk-full'), 'disk full')
})

test('a job that the owner ended has not lost its provider', (t) => {
  const end = { cause: EndCause.driverLost, detail: '', peer: 'p', reasonCode: 'ended-by-owner' }
  t.is(causeText(end), 'preempted')
})
