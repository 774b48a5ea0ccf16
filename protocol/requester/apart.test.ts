import test from 'ava'
import { EndCause } from '../messages/messages.ts'
import { finish, leadOf, leaseEnd, others, outcome, peersOf } from './_messages.ts'
import { hasFailed } from './apart.ts'
import { bidOf, JOB, Script, specOf, submitOf } from './_script.ts'

const DETAIL = 'udp between amber-newt and navy-finch'

/** Brings the current attempt from its bids, or from its plan, to the leases of all members. */
function form(script: Script, bidders: string[] = []): Script {
  if (script.job().state === 'offered') {
    script.candidates(bidders)
    for (const peer of bidders) script.receive(peer, bidOf({ attempt: script.job().attempt, name: peer }))
    if (script.job().state === 'offered') script.pass(3_000)
  }
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  return script
}

/** The lead says that it could not be joined to another member. The next attempt begins. */
function fail(script: Script, apart = others(script)[0] ?? ''): Script {
  const lead = leadOf(script)
  const said = { ...outcome(EndCause.notStarted, lead), detail: DETAIL, apart }
  return script.receive(lead, { ...finish(script), outcome: said }).pass(2_000)
}

const submitted = (nodes: number, minNodes = 0): Script => new Script().input(submitOf(specOf({}, { nodes, minNodes })))

test('after a pair could not be joined, the next attempt has one of the two at most, and neither counts as failed', (t) => {
  const script = form(submitted(2), ['p1', 'p2', 'p3'])
  const pair = peersOf(script).sort()
  fail(script)
  t.deepEqual(script.job().apart, [pair as [string, string]])
  t.deepEqual(script.job().excluded, {})
  t.like(script.event('job:attempt-failed'), { detail: DETAIL, failedName: '' })
  form(script)
  t.like(script.job(), { state: 'forming', attempt: 2 })
  t.notDeepEqual(peersOf(script).sort(), pair)
})

test('the end of a lease names a pair as well, and a restart remembers it', (t) => {
  const script = form(submitted(2), ['p1', 'p2', 'p3'])
  const [member = ''] = others(script)
  const lead = leadOf(script)
  script.receive(member, leaseEnd(script, member, { cause: EndCause.notStarted, detail: DETAIL, apart: lead }))
  t.is(script.job().state, 'withdrawing')
  script.receive(lead, { type: 'withdrawn', job: JOB, attempt: 1 })
  t.deepEqual(script.job().excluded, {})
  t.deepEqual(script.restart().job().apart, [[member, lead].sort() as [string, string]])
})

test('who names a stranger, or another cause, is passed over itself', (t) => {
  for (const said of [{ apart: 'stranger' }, { apart: 'p1', cause: EndCause.runtimeFailed }]) {
    const script = form(submitted(2), ['p1', 'p2'])
    const [member = ''] = others(script)
    script.receive(member, leaseEnd(script, member, { cause: EndCause.notStarted, ...said }))
    t.is(script.job().apart, undefined)
    t.deepEqual(Object.keys(script.job().excluded), [member])
  }
})

test('without another choice the job ends with the pair', (t) => {
  const script = fail(form(submitted(2), ['p1', 'p2']))
  form(script, ['p1', 'p2'])
  t.like(script.job(), { state: 'ended', funnel: { excludedByUdp: 1 } })
  t.like(script.job().outcome, { cause: 'not-started', detail: DETAIL })
  t.truthy(script.job().outcome?.apart)
})

test('who could not be joined to two others counts as failed', (t) => {
  const script = fail(form(submitted(2), ['p1', 'p2', 'p3']))
  const [first] = script.job().apart ?? []
  form(script)
  const bad = peersOf(script).find((peer) => first?.includes(peer)) ?? ''
  t.false(hasFailed(script.job(), bad))
  fail(script)
  const failed = ['p1', 'p2', 'p3'].filter((peer) => hasFailed(script.job(), peer))
  t.deepEqual(failed, [bad])
  form(script, ['p1', 'p2', 'p3'])
  t.is(script.job().state, 'forming')
  t.false(peersOf(script).includes(bad))
})

test('with minNodes the next attempt goes on without one of the pair, if nobody else is there', (t) => {
  const script = fail(form(submitted(3, 2), ['p1', 'p2', 'p3']))
  t.is(script.job().state, 'offered', 'somebody else may be there')
  form(script, ['p1', 'p2', 'p3'])
  t.like(script.job(), { state: 'forming', attempt: 2 })
  t.is(peersOf(script).length, 2)
})

test('bidders that cannot be joined do not end the search while others may still bid', (t) => {
  const script = submitted(2).candidates(['p1', 'p2'])
  script
    .receive('p1', bidOf({ udp: 'hard' }))
    .receive('p2', bidOf({ udp: 'hard' }))
    .pass(500)
  t.is(script.job().state, 'offered')
  script.receive('p3', bidOf({ udp: 'open' })).pass(100)
  t.is(script.job().state, 'awarding')
  t.true(script.job().awards.includes('p3'))
  t.is(script.job().funnel.excludedByUdp, 1)

  const alone = submitted(2).candidates(['p1', 'p2'])
  alone
    .receive('p1', bidOf({ udp: 'hard' }))
    .receive('p2', bidOf({ udp: 'hard' }))
    .pass(1_200)
  t.like(alone.job(), { state: 'ended', outcome: { cause: 'no-provider' } })
  t.regex(
    alone.job().outcome?.detail ?? '',
    /2 bids, 1 excluded because they cannot reach each other over UDP \(allow inbound UDP/
  )
})
