import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { EndCause } from '../../messages/messages.ts'
import { leadOf, finish, leaseEnd, outcome, peersOf } from '../_messages.ts'
import { Script, specOf } from '../_script.ts'

const data = [{ name: 'corpus', manifest: { sha256: 'a'.repeat(64), sizeBytes: 9 }, sizeBytes: 9 }]

function forming(spec: Partial<JobSpec> = { data }): Script {
  const script = new Script().offered(['p1', 'p2'], specOf(spec, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  for (const peer of peersOf(script)) script.lease(peer)
  return script
}

test('a data set that fails before the start ends the job, and each repeated Finish is acknowledged', (t) => {
  const script = forming()
  for (let twice = 0; twice < 2; twice++) script.receive(leadOf(script), finish(script, EndCause.dataFailed, 'p1'))
  t.like(script.job(), { state: 'ended', attempt: 1, startedAt: undefined })
  t.like(script.job().outcome, outcome(EndCause.dataFailed, 'p1'))
  t.is(script.sent('resultAck').length, 1, 'also for the second Finish')
  t.is(script.job().gangs[1]?.startedAt, undefined, 'the Finish is no sign of a start')
})

test('a member that blames data sets or requirements that the job does not have is passed over', (t) => {
  for (const cause of [EndCause.dataFailed, EndCause.environmentFailed]) {
    const byMember = forming({})
    byMember.receive('p2', leaseEnd(byMember, 'p2', { cause }))
    const byDriver = forming({})
    byDriver.receive(leadOf(byDriver), finish(byDriver, cause, 'p2'))
    for (const script of [byMember, byDriver]) {
      t.not(script.job().state, 'ended', cause)
      t.true(script.job().excluded['p2']?.hard, cause)
    }
  }
})

test("the Commit for relays has nothing of the job's content", (t) => {
  const blob = { sha256: 'marker', sizeBytes: 9 }
  const dataset = { name: 'marker', manifest: blob, sizeBytes: 9 }
  const content = {
    name: 'marker',
    command: ['marker'],
    archive: blob,
    requirements: blob,
    data: [dataset],
    image: dataset
  }
  const script = new Script().offered(['p1', 'p2'], specOf(content, { nodes: 2 }))
  for (const peer of script.job().awards) script.grant(peer)
  const { commit } = script.job()
  t.like(commit, content)
  t.is(commit?.relayCommit?.body.members.length, 2)
  t.notRegex(JSON.stringify(commit?.relayCommit), /marker/)
})
