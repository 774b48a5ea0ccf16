import test from 'ava'
import type { PlanRow } from '../../../../protocol/requester/job.ts'
import type { JobSubmission } from '../../job.ts'
import { needs, TestNetwork } from '../_network.ts'

test('on its own machine, every job but a replica is planned to survive for its whole term', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('one', 'provider')
  const oneDay = { ...needs, nodes: 1, termMs: 86_400_000 }
  const survivesMs = async (fields: Partial<JobSubmission>): Promise<number | undefined> => {
    const { job } = await node.submit(await network.submission(undefined, { needs: oneDay, dryRun: true, ...fields }))
    await node.wait(job)
    const { events } = await node.story(job)
    const plan = events.find(({ event }) => event === 'job:planned')?.['plan'] as [PlanRow]
    return plan[0].survivesAbsenceMs
  }
  t.is(await survivesMs({}), undefined)
  t.is(await survivesMs({ times: { orphanMs: 3_600_000 } }), 3_600_000)
  t.is(await survivesMs({ needs: { ...oneDay, minNodes: 1 } }), undefined)
  t.is(await survivesMs({ origin: { isReplica: true } }), 600_000)
  t.is(await survivesMs({ origin: { study: 'sweep' } }), undefined)
})
