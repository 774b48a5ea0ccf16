/** Routes under `/v1/audit`: which providers have received a dataset or a job, and requests to delete it. */
import { Hono } from 'hono'
import type { ApiContext } from '../context.ts'
import { JobParam } from '../../schema/common.ts'
import { DataParam } from '../../schema/data.ts'
import { namedReceiptJson } from '../../schema/receipts.ts'
import { accept } from '../validate.ts'
import type { DatasetTrailJson } from '../../../jobs/audit/schema.ts'

export function auditRoutes({ node }: ApiContext) {
  const trailOf = async (name: string): Promise<DatasetTrailJson> => {
    const trail = await node.audit.where(name)
    const { parties } = node.people
    const holders: DatasetTrailJson['holders'] = []
    for (const holder of trail.holders) {
      const receipts = await Array.fromAsync(node.receipts({ job: holder.job }))
      holders.push({
        ...holder,
        ...parties.knownAs(holder.peer),
        receipts: receipts
          .filter(({ provider }) => provider === holder.peer)
          .map((receipt) => namedReceiptJson(receipt, parties))
      })
    }
    return { ...trail, holders }
  }
  return new Hono()
    .get('/names', async (c) => c.json({ datasets: (await node.audit.names()).map((name) => ({ name })) }))
    .get('/members', async (c) => {
      const { mayBeOutdated } = await node.memberAdmin.view()
      return c.json({ decisions: node.memberAdmin.decisions(), mayBeOutdated })
    })
    .get('/data/:name', accept('param', DataParam), async (c) => c.json(await trailOf(c.req.valid('param').name)))
    .post('/data/:name/forget', accept('param', DataParam), async (c) => {
      const { name } = c.req.valid('param')
      await node.audit.forget(name)
      return c.json(await trailOf(name))
    })
    .get('/jobs/:job', accept('param', JobParam), async (c) => {
      const { job } = c.req.valid('param')
      const holders = await node.audit.ofJob(job)
      // Throws for an unknown job.
      if (holders.length === 0) await node.findJob(job)
      return c.json({ holders })
    })
}
