/** Owners take their machines back from a guest, who has no other providers. Every run also passes the checker. */
import test from 'ava'
import { jobIdOf } from '../../job-id.ts'
import { EndCause, ReasonCode } from '../../messages/messages.ts'
import { hash } from '../_seeds.ts'
import type { JobPlan, NodePlan } from '../scenario.ts'
import { jobOf, runPaid } from './_runs.ts'

const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 2 }

function ownJob(requester: string, atMs: number): JobPlan {
  const plan = jobOf(atMs, 5_000, { gpus })
  return { ...plan, requester, job: jobIdOf(hash, requester, plan.trace), spec: { ...plan.spec, waitMs: 300_000 } }
}

for (const [way, priceMicroPerGpuHour] of Object.entries({ free: 0, paid: 360_000 })) {
  const adapt = (node: NodePlan): NodePlan => ({
    ...node,
    settings: { ...node.settings, priceMicroPerGpuHour, owners: [node.self], allow: ['r', node.self] }
  })

  for (const nodes of [1, 2])
    test(`a ${way} guest on ${nodes} queues again each time, without using up its restarts`, (t) => {
      const plan = jobOf(100, 100_000, { gpus, nodes, minNodes: nodes })
      const guest = { ...plan, spec: { ...plan.spec, maxRestarts: 1 } }
      const own = [0, 1, 2].map((index) => ownJob(`p${index % nodes}`, 40_000 + index * 50_000))
      const faults = own.map(
        ({ atMs, requester, job }) => ({ type: 'reclaim', atMs: atMs + 5_000, peer: requester, job }) as const
      )
      const { log, causes } = runPaid(t, [guest, ...own], { providers: nodes, saveMs: 20_000, adapt, faults })
      t.deepEqual(new Set(causes), new Set(['succeeded']))
      const starts = log.filter(({ event }) => event === 'job:started').map(({ job }) => job)
      t.deepEqual(starts, [guest.job, ...own.flatMap(({ job }) => [job, guest.job])])
    })

  test(`a ${way} guest that is ended for its idle GPUs fails, although it may restart`, (t) => {
    const reason = { reasonCode: ReasonCode.gpusIdle }
    const faults = [{ type: 'endLeases', peer: 'p0', atMs: 30_000, cause: EndCause.withdrawn, ...reason } as const]
    const guest = jobOf(100, 100_000, { minNodes: 1 })
    const { log, causes } = runPaid(t, [guest], { providers: 1, saveMs: 5_000, adapt, faults })
    t.deepEqual(causes, [EndCause.driverLost])
    t.like(
      log.find(({ event }) => event === 'job:ended'),
      reason
    )
  })

  test(`a ${way} guest that cannot restart learns the reason from the lead and from another member`, (t) => {
    for (const perNode of [false, true]) {
      const causes = ['p0', 'p1'].map((peer) => {
        const reason = { reasonCode: ReasonCode.paused }
        const faults = [{ type: 'endLeases', peer, atMs: 30_000, cause: EndCause.withdrawn, ...reason } as const]
        const run = runPaid(t, [jobOf(100, 100_000, { nodes: 2, perNode })], {
          providers: 2,
          saveMs: 5_000,
          adapt,
          faults
        })
        t.like(
          run.log.find(({ event }) => event === 'job:ended'),
          { ...reason, failedPeer: peer, detail: 'its owner paused it' }
        )
        return run.causes[0]
      })
      t.true(causes.includes(EndCause.driverLost) && causes.includes(EndCause.providerLost))
    }
  })
}
