import test from 'ava'
import { EndCause } from '../messages/messages.ts'
import { outcomeOf } from '../messages/make.ts'
import { blob, finish, leadOf, leaseEnd, loseLead, others, peersOf, refusal, result } from './_messages.ts'
import { JOB, Script, specOf } from './_script.ts'

test('a job runs until its result is accepted, which happens once', (t) => {
  const script = new Script().running(['p1', 'p2'])
  t.is(script.job().state, 'running')
  t.truthy(script.effects.find((effect) => effect.type === 'followLogs'))
  t.deepEqual(
    script.sent('heartbeat').map(({ to }) => to),
    [leadOf(script)]
  )
  script.receive(leadOf(script), finish(script))
  t.is(script.job().state, 'finishing')
  script.receive(leadOf(script), result(script))
  t.is(script.job().state, 'fetching')
  t.truthy(script.effects.find((effect) => effect.type === 'fetchResult'))
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(script.job().state, 'ended')
  t.is(script.job().outcome?.cause, 'succeeded')
  t.true(script.sent('resultAck').some(({ to }) => to === leadOf(script)))
  script.receive(leadOf(script), result(script))
  t.is(script.sent('resultAck').length, 1)
  t.is(script.records.length, 0)
  t.is(script.events.filter((event) => event.event === 'job:result').length, 1)
  t.is(script.events.filter((event) => event.event === 'job:ended').length, 1)
})

test('a Started without all leases, or from another member than the lead, is ignored', (t) => {
  const script = new Script().offered(['p1', 'p2'], specOf({}, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  t.is(script.job().state, 'forming')
  script.started(peersOf(script).slice(0, 1), leadOf(script))
  script.started(peersOf(script), 'p1' === leadOf(script) ? 'p2' : 'p1')
  t.is(script.job().state, 'forming')
})

test('all leases are renewed every 20 s with cumulative totals', (t) => {
  const script = new Script().running(['p1', 'p2'])
  script.pass(20_000)
  const renewals = script.sent('leaseRenew')
  t.is(renewals.length, 2)
  t.is(renewals[0]?.body.unitMs, 20_000)
  t.is(renewals[0]?.body.number, 1)
})

test('a RenewAsk is signed for its total, but at most for the time on this peer’s clock', (t) => {
  const script = new Script().running(['p1'])
  script.pass(5_000).receive('p1', { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7, unitMs: 4_000 })
  t.is(script.sent('leaseRenew')[0]?.body.unitMs, 4_000)
  script.receive('p1', { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7, unitMs: 999_999 })
  t.is(script.sent('leaseRenew')[0]?.body.unitMs, 5_003, 'with the drift that a clock may have')
  t.is(script.sent('leaseRenew')[0]?.body.number, 2)
  script.receive('stranger', { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7, unitMs: 1 })
  t.is(script.sent('refusal')[0]?.body.code, 'not-member')
})

test('after its host slept, a requester signs for that time when it is asked, and continues from there', (t) => {
  const script = new Script().running(['p1']).pass(20_000)
  script.wallMs += 3_600_000
  const ask = { type: 'renewAsk', job: JOB, attempt: 1, epoch: 7 } as const
  script.receive('p1', { ...ask, unitMs: 3_620_000 })
  t.is(script.sent('leaseRenew')[0]?.body.unitMs, 3_620_000)
  t.is(script.pass(20_000).sent('leaseRenew')[0]?.body.unitMs, 3_640_000)
  script.receive('p1', { ...ask, unitMs: 9_999_999 })
  t.is(script.sent('leaseRenew')[0]?.body.unitMs, 3_641_820, 'not more than its receipt could claim')
})

test('a requester that stood still for longer than anybody may be silent gives the lead its full time again', (t) => {
  const script = new Script().running(['p1'])
  script.monoMs += 90_000
  for (const [key, at] of script.timers) script.timers.set(key, Math.max(at, script.monoMs))
  t.is(script.pass(55_000).job().state, 'running')
  t.is(script.pass(10_000).job().outcome?.cause, 'driver-lost')
})

test('the lead is lost after 10 s if another member is heard, and the outputs of the others become the result', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const [other = ''] = others(script)
  loseLead(script, [other])
  t.is(script.job().state, 'salvaging')
  script.receive(other, leaseEnd(script, other, { output: blob, cause: EndCause.driverLost }))
  t.is(script.job().state, 'fetching')
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(script.job().outcome?.cause, 'driver-lost')
})

test('if a member knew of the program’s end before the lead was lost, its copy of the Result is waited for', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const [other = ''] = others(script)
  loseLead(script, [other])
  script.receive(other, leaseEnd(script, other, { output: blob, cause: EndCause.succeeded }))
  t.is(script.job().state, 'salvaging')
  script.pass(60_000)
  t.is(script.job().state, 'fetching')
})

test('if nobody is heard, the lead is lost only after a minute', (t) => {
  const script = new Script().running(['p1', 'p2']).pass(59_000)
  t.is(script.job().state, 'running')
  script.pass(4_000)
  t.is(script.job().state, 'salvaging')
  script.pass(61_000)
  t.is(script.job().outcome?.cause, 'driver-lost')
})

test('the Result of the copy’s holder only counts while the lead is silent', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const [copy = ''] = others(script)
  script.receive(copy, result(script))
  t.is(script.job().state, 'running')
  script.pass(20_000).receive(copy, result(script))
  t.is(script.job().state, 'fetching')
})

test('a member whose preparation fails ends the attempt and is not asked again for this job', (t) => {
  const script = new Script().offered(['p1', 'p2', 'p3', 'p4'], specOf({}, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  const head = script.job().gangs[1]?.head ?? ''
  const driver = leadOf(script)
  script.receive(head, leaseEnd(script, head, { cause: EndCause.preparing }))
  t.is(script.job().state, 'withdrawing')
  t.true(script.sent('release').some(({ to }) => to === driver))
  script.receive(driver, finish(script, EndCause.notStarted, head))
  t.is(script.job().state, 'waiting')
  t.true(script.job().excluded[head]?.hard)
})

test('after a Commit no other attempt begins before the lead has answered or the phase timeout is over', (t) => {
  const script = new Script().offered(['p1', 'p2'], specOf({}, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  script.pass(5_000)
  t.is(script.job().state, 'withdrawing')
  script.pass(59_000)
  t.is(script.job().state, 'withdrawing')
  script.pass(2_000)
  t.not(script.job().state, 'withdrawing')
})

test('while the lead says that an environment is being made, the attempt is not given up', (t) => {
  const script = new Script().offered(['p1', 'p2'], specOf({}, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  t.is(script.job().state, 'forming')
  const lead = leadOf(script)
  const beat = (from: string) => {
    script
      .receive(from, { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 0, preparing: 'downloading x' })
      .pass(5000)
  }
  for (let at = 0; at < 200; at += 5) beat(lead)
  t.is(script.job().state, 'forming')
  t.is(script.event('job:preparing')?.['line'], 'downloading x')
  // Only the lead knows about all members.
  for (let at = 0; at < 40; at += 5) beat(others(script)[0] ?? '')
  t.not(script.job().state, 'forming')
})

test('a large image gets more than half an hour, but a lead that only claims progress is given up', (t) => {
  const image = { name: 'large', manifest: { sha256: 'a'.repeat(64), sizeBytes: 100 }, sizeBytes: 900e6 }
  const script = new Script().offered(['p1'], { ...specOf(), image })
  script.grant('p1')
  script.lease('p1')
  const beat = { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 0, preparing: 'fetching large' } as const
  let seconds = 0
  for (; seconds < 7200 && script.job().state === 'forming'; seconds += 10) script.receive('p1', beat).pass(10_000)
  t.is(Math.round(seconds / 60), 60, '30 min, and 30 more for 900 MB at 4 Mbit/s')
})

test('if the lead refuses the Commit, the attempt is over at once', (t) => {
  const script = new Script().offered(['p1'])
  script.grant('p1')
  script.receive('p1', refusal('hold-expired', { of: 'commit' }))
  t.is(script.job().state, 'waiting')
})

test('a stop before the Commit ends the job; after Started the lead is asked until it answers', (t) => {
  const early = new Script().offered(['p1']).input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  t.is(early.job().outcome?.cause, 'stopped')
  t.is(early.sent('release').length, 1)
  const late = new Script().running(['p1']).input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  t.deepEqual(late.sent('release')[0]?.body.cause, 'stopped')
  late.pass(300)
  t.true(late.sent('release').length >= 1)
  late.receive('p1', finish(late, EndCause.stopped)).receive('p1', result(late, EndCause.stopped))
  late.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(late.job().outcome?.cause, 'stopped')
})

test('a stop while the gang forms waits for the lead', (t) => {
  const script = new Script().offered(['p1'])
  script
    .grant('p1')
    .lease('p1')
    .input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  t.is(script.job().state, 'withdrawing')
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.stopped }))
  t.is(script.job().outcome?.cause, 'stopped')
})

test('a stop after a missed start keeps the result of the attempt', (t) => {
  const script = new Script().offered(['p1']).grant('p1').lease('p1')
  script.input({ type: 'command', command: { type: 'stopJob', job: JOB } })
  script.receive('p1', result(script, EndCause.lapsed))
  t.is(script.job().state, 'fetching')
  t.deepEqual(script.sent('resultAck'), [])
})

test('a member that still works for an ended attempt gets a Release', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', finish(script)).receive('p1', result(script))
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  script.receive('p1', { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 9 })
  t.is(script.sent('release').length, 1)
})

test('after a restart a running job continues: its log is followed, leases are renewed, and its state is asked for', (t) => {
  const script = new Script().running(['p1', 'p2']).pass(8_000).restart()
  t.is(script.job().state, 'running')
  t.truthy(script.effects.find((effect) => effect.type === 'followLogs'))
  t.is(script.sent('statusAsk').length, 2)
  t.is(script.sent('leaseRenew')[0]?.body.unitMs, 8_000)
  script.receive(leadOf(script), finish(script)).receive(leadOf(script), result(script))
  t.is(script.job().state, 'fetching')
})

test('after a restart during Awards the holds are released and a new attempt begins', (t) => {
  const script = new Script().offered(['p1', 'p2']).restart()
  t.is(script.sent('release').length, 2)
  t.is(script.pass(10).job().attempt, 2)
})

test('after a restart during a Commit the same Commit is sent again', (t) => {
  const script = new Script().offered(['p1'])
  script.grant('p1')
  const before = script.sent('commit')[0]?.body
  script.restart()
  t.deepEqual(script.sent('commit')[0]?.body, before)
})

test('missing files are requested again, and after five tries the result is accepted without them', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', result(script))
  const missing = [{ peer: 'p1', name: 'p1', blob }]
  for (let i = 0; i < 5; i++) {
    script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing })
    if (script.job().state === 'fetching') script.pass(9_000)
  }
  t.is(script.job().state, 'ended')
  t.deepEqual(script.job().missing, missing)
})

test('files that are missing when the job ends are fetched once their provider is back, and only then acknowledged', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', result(script))
  const missing = [{ peer: 'p1', name: 'p1', blob }]
  const fetched = { type: 'resultFetched', job: JOB, attempt: 1 } as const
  while (script.job().state === 'fetching') script.report({ ...fetched, missing }).pass(9_000)
  t.like(script.job(), { state: 'ended', missing })
  for (const still of [missing, []]) {
    t.is(script.sent('resultAck').length, 0)
    script.receive('p1', result(script))
    t.is(script.effects.filter(({ type }) => type === 'fetchResult').length, 1)
    script.report({ ...fetched, missing: still })
  }
  t.deepEqual(
    script.sent('resultAck').map(({ to }) => to),
    ['p1']
  )
  t.like(script.job(), { state: 'ended', missing: [] })
})

test('a lead that was lost when its job ended still brings its files', (t) => {
  const script = new Script().running(['p1'])
  while (script.job().state !== 'ended') script.pass(20_000)
  t.is(script.job().outcome?.cause, 'driver-lost')
  script.receive('p1', result(script))
  t.is(script.sent('resultAck').length, 0)
  t.is(script.effects.filter(({ type }) => type === 'fetchResult').length, 1)
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.deepEqual(
    script.sent('resultAck').map(({ to }) => to),
    ['p1']
  )
  t.like(script.job(), { state: 'ended', missing: [], outcome: { cause: 'driver-lost' } })
  script.receive('p1', result(script))
  t.is(script.sent('resultAck').length, 1, 'it is fetched once')
})

test('a lead that comes back takes no files of others from the result', (t) => {
  const script = new Script().running(['p1', 'p2'])
  const [lead, other = ''] = [leadOf(script), ...others(script)]
  const output = (peer: string) => ({ peer, name: peer, blob })
  loseLead(script, [other])
  script.receive(other, leaseEnd(script, other, { output: blob, cause: EndCause.driverLost }))
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.is(script.job().state, 'ended')
  script.receive(lead, { ...result(script), outputs: [output(lead)] })
  t.deepEqual(
    script
      .job()
      .result?.outputs.map(({ peer }) => peer)
      .sort(),
    ['p1', 'p2']
  )
})

for (const moment of ['during', 'after'])
  test(`a member that comes back ${moment} the download of a failed job's result still brings its files`, (t) => {
    const script = new Script().running(['p1', 'p2'])
    const lead = leadOf(script)
    const [other = ''] = others(script)
    const fetched = (): unknown => script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
    const outcome = outcomeOf(EndCause.providerLost, '', other)
    script.receive(lead, { ...result(script), outcome, outputs: [{ peer: lead, name: lead, blob }], holders: [lead] })
    if (moment === 'after') fetched()
    script.receive(other, leaseEnd(script, other, { output: blob, cause: EndCause.restarted }))
    if (moment === 'during') fetched()
    const fetches = script.effects.filter((effect) => effect.type === 'fetchResult')
    t.deepEqual(fetches.flatMap(({ outputs }) => outputs.map(({ peer }) => peer)).sort(), ['p1', 'p2'])
    fetched()
    t.like(script.job(), { state: 'ended', missing: [], awaitsFiles: undefined, outcome: { cause: outcome.cause } })
  })

test('missing files are requested again once soon and then every minute, in which their host may restart', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', result(script))
  const missing = [{ peer: 'p1', name: 'p1', blob }]
  const askedAtS: number[] = []
  for (let second = 0; second < 600 && script.job().state === 'fetching'; second++) {
    const isAsked = script.effects.some(({ type }) => type === 'fetchResult')
    if (isAsked) {
      askedAtS.push(second)
      script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing })
    }
    if (script.job().state === 'fetching') script.pass(1_000)
  }
  t.is(script.job().state, 'ended')
  t.is(askedAtS.length, 5)
  t.deepEqual(askedAtS.slice(0, 2), [0, 1])
  t.true(askedAtS[4]! >= 120, askedAtS.join(' '))
})

test('files that will never come are not waited for', (t) => {
  const script = new Script().running(['p1'])
  script.receive('p1', result(script))
  const missing = [{ peer: 'p1', name: 'p1', blob }]
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing, isFinal: true })
  t.like(script.job(), { state: 'ended', missing })
})

test('one output of each member is fetched, and only from members, even if the Result names more', (t) => {
  const script = new Script().running(['p1'])
  const [output] = result(script).outputs
  if (output === undefined) return t.fail('no output')
  const outputs = [{ ...output, peer: 'stranger' }, output, output, { ...output, peer: 'p9' }]
  script.receive('p1', { ...result(script), outputs, holders: ['p1', 'p1', 'stranger'] })
  const [fetch] = script.effects.filter((effect) => effect.type === 'fetchResult')
  t.deepEqual(fetch?.outputs, [output])
  t.deepEqual(fetch?.holders, ['p1'])
  return undefined
})

test('a lead that collects outputs for long is not lost while it answers', (t) => {
  const collecting = (): Script => {
    const script = new Script().running(['p1', 'p2'])
    script.receive(leadOf(script), finish(script))
    for (const peer of peersOf(script)) script.receive(peer, leaseEnd(script, peer, { output: blob }))
    return script
  }
  const slow = collecting()
  for (let minute = 0; minute < 10; minute++) slow.pass(60_000).receive(leadOf(slow), finish(slow))
  t.is(slow.job().state, 'finishing')
  const [other = ''] = others(slow)
  slow.receive(other, result(slow))
  t.is(slow.job().state, 'finishing', 'another member cannot send the Result meanwhile')
  slow.receive(leadOf(slow), result(slow))
  t.is(slow.job().state, 'fetching')
  const endless = collecting()
  for (let minute = 0; minute < 40 && endless.job().state === 'finishing'; minute++)
    endless.pass(60_000).receive(leadOf(endless), finish(endless))
  t.not(endless.job().state, 'finishing', 'after half an hour it is lost')
  t.not(collecting().pass(121_000).job().state, 'finishing')
})
