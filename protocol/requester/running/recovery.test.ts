import test from 'ava'
import { EndCause } from '../../messages/messages.ts'
import { blob, finish, leadOf, leaseEnd, loseLead, members, others, peersOf, refusal, result } from '../_messages.ts'
import { bidOf, JOB, Script, specOf, submitOf } from '../_script.ts'
import { storageHolders } from '../losses.ts'

const spec = (minNodes: number, nodes: number) => specOf({}, { nodes, minNodes })
const running = (peers: string[], minNodes = 1): Script => new Script().running(peers, spec(minNodes, peers.length))

/** Runs the next attempt of the job on these peers, from their bids to Started. */
function begin(script: Script, peers: string[]): Script {
  script.candidates(peers)
  for (const peer of peers) script.receive(peer, bidOf({ attempt: script.job().attempt, name: peer }))
  if (script.job().state === 'offered') script.pass(3_000)
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  return script.started(peersOf(script), leadOf(script))
}

test('with minNodes one member is head and lead; without it they are two members', (t) => {
  const elastic = running(['p1', 'p2']).job().gangs[1]
  t.is(elastic?.head, elastic?.driver)
  const plain = new Script().running(['p1', 'p2']).job().gangs[1]
  t.not(plain?.head, plain?.driver)
})

test('a member list from the lead is sent back, and renewals of lost members end', (t) => {
  const script = running(['p1', 'p2'])
  const [lost = ''] = others(script)
  script.receive(lost, members(script, lost))
  t.is(script.job().gangs[1]?.lost, undefined, 'only the lead sends member lists')
  script.receive(leadOf(script), members(script, lost))
  t.like(script.sent('members')[0], { to: leadOf(script) })
  t.like(script.job().gangs[1]?.lost?.[lost], { cause: 'provider-lost', detail: 'silent for 10 s' })
  t.like(script.event('job:member-lost'), { peer: lost, left: 1, nodes: 2 })
  t.is(script.receive(leadOf(script), members(script, lost)).records.length, 0)
  script.pass(20_000)
  t.deepEqual(
    script.sent('leaseRenew').map(({ to }) => to),
    [leadOf(script)]
  )
  script.receive(lost, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 3 })
  t.like(script.sent('release'), [{ to: lost, body: { cause: 'released' } }])
  script.receive(lost, { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7, unitMs: 9_000 })
  t.is(script.sent('leaseRenew').length, 0)
  t.is(script.job().state, 'running')
})

test('while a leaving lead and its members may save their work, no other attempt begins', (t) => {
  const script = new Script().running(['p1', 'p2'], specOf({ times: { graceMs: 300_000 } }, { nodes: 2, minNodes: 1 }))
  const [left = ''] = others(script)
  script.receive(leadOf(script), finish(script, EndCause.driverLost, leadOf(script)))
  for (let second = 0; second < 240; second += 5)
    script.receive(left, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 3 }).pass(5_000)
  t.is(script.job().state, 'salvaging')
  script.receive(left, leaseEnd(script, left, { cause: EndCause.driverLost }))
  t.is(script.job().state, 'waiting')
})

test('the next attempt waits for what the program of a leaving lead saves, unless the lead falls silent', (t) => {
  const leaving = (): Script => {
    const script = running(['p1'])
    script.receive('p1', finish(script, EndCause.driverLost, 'p1'))
    for (let count = 1; count <= 14; count++)
      script.pass(2_000).receive('p1', { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count })
    t.like(script.job(), { state: 'salvaging', attempt: 1 })
    return script
  }
  const saved = leaving()
  saved.receive('p1', leaseEnd(saved, 'p1', { cause: EndCause.withdrawn }))
  t.is(saved.job().state, 'waiting')
  t.is(leaving().restart().job().state, 'salvaging')
  t.is(leaving().pass(20_000).job().restarts, 1)
})

test('after the loss of the lead the next attempt begins once the other members have ended', (t) => {
  const script = running(['p1', 'p2'])
  const [left = ''] = others(script)
  const lost = leadOf(script)
  loseLead(script, [left])
  t.is(script.job().state, 'salvaging')
  t.true(script.sent('release').some(({ to }) => to === left))
  script.receive(left, leaseEnd(script, left, { output: blob, cause: EndCause.driverLost }))
  t.is(script.job().state, 'waiting')
  t.like(script.event('job:attempt-failed'), { cause: 'driver-lost', failedPeer: lost, attempt: 1 })
  script.pass(1_100)
  t.like(script.job(), { state: 'offered', attempt: 2, restarts: 1, failures: 0 })
  begin(script, [left])
  t.is(script.job().state, 'running')
  t.deepEqual(peersOf(script), [left])
  script.receive(left, finish(script)).receive(left, { ...result(script), holders: [left] })
  script.report({ type: 'resultFetched', job: JOB, attempt: 2, missing: [] })
  t.is(script.job().outcome?.cause, 'succeeded')
  t.is(script.events.filter((event) => event.event === 'job:ended').length, 1)
})

test('the Commit of a later attempt names who may hold the storage, and the best of them becomes the head', (t) => {
  const script = running(['p1', 'p2', 'p3'])
  const first = leadOf(script)
  const [second = '', third = ''] = others(script)
  script.receive(first, members(script, second))
  loseLead(script, [third])
  script.receive(third, leaseEnd(script, third, { cause: EndCause.driverLost }))
  t.is(script.job().state, 'waiting', 'lost members are not waited for')
  t.deepEqual(storageHolders(script.job()), [third, first, second])
  script.pass(1_100)
  script.candidates(['p4', third])
  for (const peer of ['p4', third])
    script.receive(peer, bidOf({ attempt: 2, name: peer, transferBytesPerSecond: peer === 'p4' ? 9e9 : 1 }))
  script.pass(3_000)
  for (const peer of ['p4', third]) script.grant(peer)
  const commit = script.job().commit
  t.is(commit?.head, third)
  t.deepEqual(commit?.storage, [third, first, second])
  t.is(commit?.members.length, 2)
})

for (const cause of [EndCause.providerLost, EndCause.driverLost, EndCause.runtimeFailed, EndCause.restarted]) {
  test(`if the lead reports ${cause}, another attempt follows, and the Result of this one is dropped`, (t) => {
    const script = running(['p1', 'p2'], 2)
    const driver = leadOf(script)
    const [other = ''] = others(script)
    script.receive(driver, finish(script, cause, other))
    t.is(script.job().state, 'salvaging')
    script.receive(driver, result(script, cause))
    t.deepEqual(
      script.sent('resultAck').map(({ to }) => to),
      [driver]
    )
    script.receive(driver, leaseEnd(script, driver, { cause }))
    t.is(script.job().state, 'waiting')
    t.is(script.job().result, undefined)
  })
}

for (const cause of [EndCause.succeeded, EndCause.failed, EndCause.outOfMemory, EndCause.termOver]) {
  test(`${cause} ends the job also with minNodes`, (t) => {
    const script = running(['p1', 'p2'])
    script.receive(leadOf(script), finish(script, cause)).receive(leadOf(script), result(script, cause))
    script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    t.like(script.job(), { state: 'ended', outcome: { cause } })
  })
}

test('if a member knows that the program ended before the lead was lost, its Result is waited for', (t) => {
  const script = running(['p1', 'p2'])
  const [other = ''] = others(script)
  loseLead(script, [other])
  script.receive(other, leaseEnd(script, other, { cause: EndCause.succeeded }))
  t.is(script.job().state, 'salvaging')
  script.receive(other, { ...result(script), holders: [other] })
  t.is(script.job().state, 'fetching')
})

test('if this peer missed the start of an attempt, which then lapsed, the next one continues from its storage', (t) => {
  const script = new Script().offered(['p1', 'p2'], spec(1, 2))
  for (const peer of ['p1', 'p2']) script.receive(peer, bidOf({ name: peer }))
  if (script.job().state === 'offered') script.pass(3_000)
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  t.is(script.job().state, 'forming')
  const driver = leadOf(script)
  script.receive(driver, finish(script, EndCause.lapsed, driver))
  t.is(script.job().state, 'salvaging')
  for (const peer of peersOf(script)) script.receive(peer, leaseEnd(script, peer, { cause: EndCause.lapsed }))
  t.like(script.job(), { state: 'waiting', restarts: 1 })
  t.deepEqual(storageHolders(script.job()).toSorted(), ['p1', 'p2'])
})

test('another member’s Result does not replace the cause that the lead reported', (t) => {
  const script = running(['p1', 'p2'], 2)
  const driver = leadOf(script)
  const [other = ''] = others(script)
  script.receive(driver, finish(script, EndCause.providerLost, other))
  t.is(script.job().state, 'salvaging')
  t.is(script.receive(other, { ...result(script), holders: [other] }).records.length, 0)
  t.is(script.job().state, 'salvaging')
})

test('a member list of an earlier attempt is sent back and changes nothing', (t) => {
  const script = running(['p1', 'p2'])
  const [left = ''] = others(script)
  const lost = leadOf(script)
  const late = members(script, left)
  loseLead(script, [left])
  script.receive(left, leaseEnd(script, left, { cause: EndCause.driverLost }))
  script.pass(1_100)
  t.is(script.job().attempt, 2)
  t.is(script.receive(lost, late).records.length, 0)
  t.like(script.sent('members')[0], { to: lost })
})

test('a job of one node begins again on another provider, after 10 s of silence if members of other jobs are heard', (t) => {
  const alone = running(['p1']).pass(30_000)
  t.is(alone.job().state, 'running')
  alone.pass(34_000)
  t.is(alone.job().restarts, 1)
  const script = running(['p1'])
  for (let beat = 0; beat < 6; beat++) {
    const { monoMs } = script
    const other = `j-000000000000000${beat}`
    script.input(submitOf(specOf(), other))
    script.state = script.stateMachine.apply(script.state, {
      type: 'requester/liveChanged',
      volatile: true,
      job: other,
      change: { heard: { p2: monoMs } }
    })
    script.pass(2_000)
  }
  t.is(script.job().restarts, 1)
  script.pass(1_100)
  begin(script, ['p3'])
  t.deepEqual(peersOf(script), ['p3'])
})

test('if nobody is heard, bidders are asked for a sign of life, and an answer shows that this peer is not cut off', (t) => {
  const script = new Script().offered(['p1', 'p2', 'p3'], spec(1, 1))
  for (const peer of script.job().awards) script.grant(peer)
  const [driver = ''] = peersOf(script)
  script.lease(driver).started([driver], driver)
  script.pass(6_500)
  const asked = script.sent('statusAsk').map(({ to }) => to)
  t.deepEqual(
    asked.toSorted(),
    ['p1', 'p2', 'p3'].filter((peer) => peer !== driver)
  )
  const no = refusal('unknown', { of: 'commit', field: 'job' })
  const over = { ...no, of: 'award', code: 'hold-expired' } as const
  for (const answer of [no, over, no]) script.receive(asked[0] ?? '', answer).pass(2_000)
  t.is(script.job().restarts, 1)
})

test('after a loss minNodes bids are enough; before it the job needs a bid for every node', (t) => {
  const early = new Script().offered(['p1'], spec(1, 2)).pass(3_000)
  t.is(early.job().outcome?.cause, 'no-provider')
  const script = running(['p1', 'p2', 'p3'], 2)
  script.receive(leadOf(script), finish(script, EndCause.providerLost, others(script)[0]))
  for (const peer of peersOf(script)) script.receive(peer, leaseEnd(script, peer, { cause: EndCause.providerLost }))
  script.pass(1_100).candidates(['p1'])
  script.receive('p1', bidOf({ attempt: 2, name: 'p1' })).pass(3_000)
  t.like(script.event('job:attempt-failed'), { cause: 'no-provider', attempt: 2 }, 'one bid is too few for minNodes 2')
  if (script.job().state === 'waiting') script.pass(script.job().waitMs)
  t.like(script.job(), { state: 'offered', attempt: 3 })
  begin(script, ['p1', 'p2'])
  t.is(peersOf(script).length, 2)
})

test('after a loss a refused Award makes the gang smaller', (t) => {
  const script = running(['p1', 'p2', 'p3'])
  script.receive(leadOf(script), finish(script, EndCause.driverLost, leadOf(script)))
  for (const peer of peersOf(script)) script.receive(peer, leaseEnd(script, peer, { cause: EndCause.driverLost }))
  script.pass(1_100).candidates(['p1', 'p2', 'p3'])
  for (const peer of ['p1', 'p2', 'p3']) script.receive(peer, bidOf({ attempt: 2, name: peer }))
  if (script.job().state === 'offered') script.pass(3_000)
  t.is(script.job().awards.length, 3)
  const no = refusal('busy', { of: 'award', attempt: 2, final: false })
  script.receive('p1', no)
  script.grant('p2')
  t.is(script.job().state, 'awarding')
  script.pass(7_500)
  t.is(script.job().state, 'committing')
  t.deepEqual(peersOf(script), ['p2'])
})

test('after ten new attempts that got no further the job ends with the cause of its last loss', (t) => {
  const script = running(['p1'])
  for (let attempt = 1; attempt <= 11; attempt++) {
    t.is(script.job().state, 'running')
    script.receive('p1', finish(script, EndCause.driverLost, 'p1'))
    if (attempt === 11) break
    script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.restarted }))
    for (let waitedMs = 0; script.job().state !== 'offered' && waitedMs < 8_100; waitedMs += 100) script.pass(100)
    begin(script, ['p1'])
  }
  t.is(script.job().state, 'finishing')
  script.receive('p1', result(script, EndCause.driverLost))
  script.report({ type: 'resultFetched', job: JOB, attempt: script.job().attempt, missing: [] })
  t.like(script.job(), { state: 'ended', outcome: { cause: 'driver-lost' } })
})

test('if no provider is left, the job ends with the cause of its loss and says why it could not begin again', (t) => {
  const script = running(['p1'])
  script
    .receive('p1', finish(script, EndCause.driverLost, 'p1'))
    .receive('p1', leaseEnd(script, 'p1', { cause: EndCause.restarted }))
  for (let minute = 0; minute < 40 && script.job().state !== 'ended'; minute++) script.pass(60_000)
  t.like(script.job().outcome, { cause: 'driver-lost', peer: 'p1' })
  t.regex(script.job().outcome?.detail ?? '', /\d+ restart attempts failed, the last: 1 needed: /)
})

test('the copy of the result is asked for at the next delegate that is not lost', (t) => {
  const script = running(['p1', 'p2', 'p3'])
  const [driver = '', next = '', last = ''] = script.job().gangs[1]?.delegates ?? []
  script.receive(driver, members(script, next)).restart()
  t.deepEqual(
    script.sent('statusAsk').map(({ to }) => to),
    [driver, last]
  )
})

test('a job that is stopped while the other members end is stopped and does not begin again', (t) => {
  const script = running(['p1', 'p2'])
  const [other = ''] = others(script)
  loseLead(script, [other])
  script.input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  script.receive(other, leaseEnd(script, other, { cause: EndCause.driverLost }))
  t.like(script.job(), { state: 'ended', outcome: { cause: 'stopped' } })
})

test('after a restart while the other members end, the next attempt still follows', (t) => {
  const script = running(['p1', 'p2'])
  const [other = ''] = others(script)
  loseLead(script, [other])
  script.restart()
  t.like(script.job(), { state: 'salvaging', again: true })
  script.receive(other, leaseEnd(script, other, { cause: EndCause.driverLost })).pass(1_100)
  t.like(script.job(), { state: 'offered', attempt: 2, restarts: 1 })
})
