/** Members of a job that cannot restart wait for each other, until there is evidence against it. */
import test from 'ava'
import { type LongJob, outage, PEERS, runLongJob } from './_runs.ts'
import type { FaultPlan } from '../scenario.ts'

for (const role of ['lead', 'worker'] as const) {
  for (const [kind, needs] of Object.entries({ Ray: {}, 'per-node': { perNode: true }, 'four-node': { nodes: 4 } }))
    test(`a ${kind} job survives five minutes without its ${role}, and names it`, (t) => {
      const peer = runLongJob(t, { needs })[role]
      const run = runLongJob(t, { needs, faults: outage(peer, PEERS, 20_000, 300_000) })
      t.like(run, { cause: 'succeeded', starts: 1 })
      t.deepEqual([...run.peersOf('job:unreachable'), ...run.peersOf('job:member-unreachable')], [peer])
      t.deepEqual([...run.peersOf('job:reachable'), ...run.peersOf('job:member-reachable')], [peer])
    })

  test(`all files arrive if the program ends while the ${role} is unreachable`, (t) => {
    const run = runLongJob(t, { faults: outage(runLongJob(t, {})[role], PEERS, 390_000, 300_000) })
    t.like(run, { cause: 'succeeded', outputs: 2 })
  })

  const cut = (peer: string): FaultPlan[] => outage(peer, PEERS, 20_000, 800_000)
  const ENDS: Record<string, [withinS: number, job: (peer: string) => LongJob]> = {
    'stays away': [400, (peer) => ({ faults: cut(peer) })],
    'has died': [45, (peer) => ({ faults: [{ type: 'crash', peer, atMs: 20_000, downMs: 800_000, isNoticed: true }] })],
    'is back after a power cut': [70, (peer) => ({ faults: [{ type: 'crash', peer, atMs: 20_000, downMs: 30_000 }] })],
    'has left during an outage': [
      240,
      (peer) => ({ faults: [...outage(peer, PEERS, 20_000, 200_000), { type: 'endLeases', peer, atMs: 30_000 }] })
    ],
    'is back without its journal': [
      75,
      (peer) => ({ faults: [{ type: 'restore', peer, atMs: 20_000, downMs: 30_000, lostPerMille: 1000, clockMs: 0 }] })
    ],
    'is silent in a replica': [45, (peer) => ({ faults: cut(peer), spec: { outlastsSilence: false } })],
    'is silent while the other rank fails': [
      85,
      (peer) => ({
        faults: cut(peer),
        needs: { perNode: true },
        spec: { command: ['60000', '1', role === 'lead' ? '0' : '1'] }
      })
    ]
  }
  for (const [what, [withinS, jobOf]] of Object.entries(ENDS))
    test(`a job ends within ${withinS} s if its ${role} ${what}`, (t) => {
      const run = runLongJob(t, jobOf(runLongJob(t, {})[role]))
      t.regex(String(run.cause), /^(driver|provider)-lost$/)
      t.true(run.timeOf('job:ended') < withinS, `${run.timeOf('job:ended')} s`)
    })
}

test('a member is unreachable if only its link to the lead is down', (t) => {
  const { lead, worker } = runLongJob(t, {})
  const run = runLongJob(t, { faults: outage(worker, [lead], 20_000, 300_000) })
  t.is(run.cause, 'succeeded')
  t.deepEqual(run.peersOf('job:member-unreachable'), [worker])
})
