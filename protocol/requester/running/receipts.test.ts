import test from 'ava'
import { EndCause, type UnitTime, type UsageReceipt } from '../../messages/messages.ts'
import { finish, leaseEnd, unitTimeOf } from '../_messages.ts'
import { receiptFault } from './receipts.ts'
import { Script, signed } from '../_script.ts'

test('a valid receipt is countersigned once, and every repeated LeaseEnd is acknowledged', (t) => {
  const script = new Script().running(['p1']).pass(12_000)
  script.receive('p1', leaseEnd(script, 'p1', {}, {}))
  t.is(script.sent('leaseEndAck')[0]?.body.signature?.from, 'me')
  t.truthy(script.event('receipt:countersigned'))
  script.receive('p1', leaseEnd(script, 'p1', {}, {}))
  t.is(script.records.length, 0)
  t.is(script.sent('leaseEndAck')[0]?.body.signature?.from, 'me')
})

for (const [what, receipt] of [
  ['more time than passed', { unitMs: 60_000 }],
  ['other units', { units: ['cpu:1'] }],
  ['another price', { priceMicroPerGpuHour: 5 }],
  ['another epoch', { epoch: 8 }],
  ['too large an amount', { amountMicro: 1 }],
  ['more signatures than there was time for', { signedUnitMs: 60_000 }],
  ['another provider', { provider: 'p9' }]
] as Array<[string, Partial<UsageReceipt>]>) {
  test(`a receipt with ${what} is disputed`, (t) => {
    const script = new Script().running(['p1']).pass(12_000)
    script.receive('p1', leaseEnd(script, 'p1', {}, receipt))
    const ack = script.sent('leaseEndAck')[0]?.body
    t.is(ack?.signature, undefined)
    t.not(ack?.dispute, '')
    t.truthy(script.event('receipt:disputed'))
  })
}

const COMMITTED_AT = 1_700_000_000_000

for (const [what, fields, by] of [
  ['of another lease', { commit: 'ab'.repeat(32) }, 'p1'],
  ['of other units', { units: ['cpu:1'] }, 'p1'],
  ['that ends before it begins', { untilAt: COMMITTED_AT - 1_000 }, 'p1'],
  ['of last week', { sinceAt: COMMITTED_AT - 7 * 86_400_000 }, 'p1'],
  ['of tomorrow', { sinceAt: COMMITTED_AT + 86_400_000, untilAt: COMMITTED_AT + 86_410_000 }, 'p1'],
  ['that another provider signed', {}, 'p2']
] as Array<[string, Partial<UnitTime>, string]>) {
  test(`a receipt with a unit time ${what} is disputed, or a unit could be leased twice without a contradiction`, (t) => {
    const times = { sinceAt: COMMITTED_AT, untilAt: COMMITTED_AT + 10_000 }
    const right: UnitTime = { type: 'unitTime', units: ['cpu:0'], commit: 'digest', ...times }
    const script = new Script().running(['p1']).pass(12_000)
    script.receive('p1', leaseEnd(script, 'p1', {}, { unitTime: signed(by, { ...right, ...fields }) }))
    t.is(script.sent('leaseEndAck')[0]?.body.signature, undefined)
    t.regex(script.sent('leaseEndAck')[0]?.body.dispute ?? '', /^unit time/)
    const honest = new Script().running(['p1']).pass(12_000)
    honest.receive('p1', leaseEnd(honest, 'p1', {}, { unitTime: signed('p1', right) }))
    t.is(honest.sent('leaseEndAck')[0]?.body.dispute, '')
  })
}

test('a receipt of an attempt whose Started never came is signed once this peer hears of the start', (t) => {
  const script = new Script().offered(['p1'])
  script.grant('p1').pass(5_000)
  t.is(script.job().state, 'withdrawing')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.released }, { unitMs: 10 }))
  t.is(script.sent('leaseEndAck').length, 0)
  t.is(script.sent('statusAsk').length, 1)
  t.is(script.job().state, 'waiting')
  const records = script.receive('p1', finish(script, EndCause.released)).records
  t.true(records.some((record) => record.type === 'requester/leaseEnded'))
  t.is(script.sent('leaseEndAck')[0]?.body.signature?.from, 'me')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.released }, { unitMs: 10 }))
  t.is(script.records.length, 0)
  t.is(script.sent('leaseEndAck')[0]?.body.signature?.from, 'me')
})

test('a receipt of an attempt that never started is not signed', (t) => {
  const script = new Script().offered(['p1'])
  script.grant('p1').pass(5_000)
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.released }, { unitMs: 10 }))
  script.receive('p1', finish(script, EndCause.notStarted))
  t.is(script.sent('leaseEndAck').length, 0)
})

test('a late LeaseEnd can bill no more than the term, and no more unsigned use than the lease’s ttl', (t) => {
  const script = new Script().running(['p1'])
  const job = script.job()
  const gang = job.gangs[job.attempt]
  const [member] = gang?.members ?? []
  if (gang === undefined || member === undefined) return t.fail('no gang')
  const { termMs, leaseTtlMs } = gang.terms
  const wallMs = gang.committedAt + 10 * termMs
  const fault = (unitMs: number, signedUnitMs: number): string => {
    const { receipt } = leaseEnd(script, 'p1', {}, { unitMs, signedUnitMs, unitTime: unitTimeOf(script, 'p1', unitMs) })
    return receipt === undefined ? 'none' : receiptFault(job, gang, member, receipt, 'me', wallMs)
  }
  t.is(fault(termMs, termMs), '')
  t.is(fault(termMs, termMs - leaseTtlMs), '')
  t.regex(fault(termMs, termMs - leaseTtlMs - 1), /nobody signed for/)
  t.regex(fault(termMs + 12_000, termMs + 12_000), /at most/)
  return undefined
})

test('a lost member bills one more ttl, or longer if a delegate may have been cut off with it', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const job = script.job()
  const lost = { p2: { cause: EndCause.providerLost, detail: '', at: COMMITTED_AT } }
  const faultOf = (delegates: string[], unitMs: number): string => {
    const gang = { ...job.gangs[1]!, committedAt: COMMITTED_AT, lost, delegates }
    const { receipt } = leaseEnd(script, 'p2', {}, { unitMs, signedUnitMs: unitMs - 60_000 })
    const member = gang.members.find(({ peer }) => peer === 'p2')!
    return receiptFault(job, gang, member, receipt!, 'me', COMMITTED_AT + 86_400_000)
  }
  t.is(faultOf(['p2'], 60_000), '')
  t.regex(faultOf(['p2'], 92_000), /at most/)
  t.is(faultOf(['p1', 'p2'], 92_000), '')
  t.regex(faultOf(['p1', 'p2'], 3_600_000), /at most/)
})

test('a receipt without a unit time is disputed, unless the lease was too short to have any left', (t) => {
  const disputeOf = (unitMs: number): string | undefined => {
    const script = new Script().running(['p1'])
    const job = script.job()
    const gang = job.gangs[job.attempt]
    const [member] = gang?.members ?? []
    const { receipt } = leaseEnd(script, 'p1', {}, { unitMs, signedUnitMs: unitMs })
    return gang && member && receipt && receiptFault(job, gang, member, receipt, 'me', gang.committedAt + unitMs)
  }
  t.is(disputeOf(180_000), '')
  t.is(disputeOf(180_001), 'no unit time')
})
