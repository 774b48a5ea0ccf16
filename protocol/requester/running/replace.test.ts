import test from 'ava'
import { EndCause } from '../../messages/messages.ts'
import { leadOf, leaseEnd, result } from '../_messages.ts'
import { bidOf, JOB, Script, specOf } from '../_script.ts'
import { lastFailure } from '../losses.ts'

const running = (peers: string[], maxRestarts?: number): Script =>
  new Script().running(
    peers,
    specOf(maxRestarts === undefined ? {} : { maxRestarts }, { nodes: peers.length, minNodes: 1 })
  )

const replace = (script: Script, peer: string, now = false): Script =>
  script.input({ type: 'command', command: { type: 'replaceMember', job: JOB, peer, now } })

const beat = (script: Script, stored: number): Script =>
  script.receive(leadOf(script), { type: 'heartbeat', job: JOB, attempt: 1, epoch: 7, count: 3, stored })

test('a slow provider is replaced once the program has stored something', (t) => {
  const script = running(['p1', 'p2'])
  const lead = leadOf(script)
  const slow = lead === 'p1' ? 'p2' : 'p1'
  beat(script, 3)
  replace(script, slow)
  t.is(beat(script, 3).job().state, 'running')
  t.is(beat(script, 4).job().state, 'salvaging')
  t.deepEqual(new Set(script.sent('release').map(({ to }) => to)), new Set(['p1', 'p2']))
  script.receive(lead, leaseEnd(script, lead, { cause: EndCause.driverLost }))
  while (script.job().state === 'waiting') script.pass(100)
  t.is(script.job().state, 'offered')
  script.candidates(['p1', 'p2', 'p3'])
  for (const name of ['p1', 'p2', 'p3']) script.receive(name, bidOf({ attempt: 2, name }))
  script.pass(3_000)
  t.deepEqual(new Set(script.job().awards.slice(0, 2)), new Set([lead, 'p3']))
  const { loss } = script.job()
  t.is(loss?.peer, slow)
  t.is(lastFailure(script.job()), undefined, 'a slow provider has not failed, and later jobs do not avoid it')
  t.is(lastFailure({ loss, gangs: {} }), loss)
  const lostLater = loss && { ...loss, detail: 'silent for 10 s' }
  t.is(lastFailure({ loss: lostLater, gangs: script.job().gangs }), lostLater)
})

test('a provider can be replaced at once, but nobody who is not there, and not if the job may not start again', (t) => {
  const script = replace(running(['p1']), 'p1', true)
  t.is(script.job().state, 'salvaging', 'the program saves its work first')
  t.deepEqual(
    script.sent('release').map(({ to }) => to),
    ['p1']
  )
  script.receive('p1', leaseEnd(script, 'p1', { cause: EndCause.driverLost }))
  t.is(script.job().state, 'waiting')
  t.is(replace(running(['p1']), 'p9', true).job().state, 'running')
  const kept = replace(running(['p1'], 0), 'p1', true)
  t.is(kept.job().state, 'running')
  t.truthy(kept.event('job:not-replaced'))
  t.is(replace(new Script().running(['p1']), 'p1', true).job().state, 'running', 'without minNodes')
})

test('a program that succeeds in that moment is not run again', (t) => {
  const script = running(['p1', 'p2'])
  const lead = leadOf(script)
  replace(script, lead === 'p1' ? 'p2' : 'p1', true)
  script.receive(lead, leaseEnd(script, lead, { cause: EndCause.succeeded }))
  t.is(script.job().state, 'salvaging')
  script.receive(lead, result(script, EndCause.succeeded))
  t.is(script.job().state, 'fetching')
})

test('a replacement that waits for the program to store something outlives a restart of the requester', (t) => {
  const script = running(['p1', 'p2'])
  const slow = leadOf(script) === 'p1' ? 'p2' : 'p1'
  beat(script, 3)
  replace(script, slow).restart()
  t.is(beat(script, 3).job().state, 'running')
  t.is(beat(script, 4).job().state, 'salvaging')
  t.true(script.job().gangs[1]?.lost?.[slow]?.replaced)
})

test('a replacement that is no longer possible is given up once', (t) => {
  const script = running(['p1', 'p2'], 0)
  replace(script, leadOf(script))
  beat(script, 1)
  beat(script, 2)
  t.is(script.job().state, 'running')
  t.is(script.events.filter(({ event }) => event === 'job:not-replaced').length, 1)
})
