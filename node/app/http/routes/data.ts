/**
 * Routes under `/v1/data`: named datasets, and credentials for hubs, registries and buckets. A dataset's rule (`only`)
 * limits the providers that may receive it. `/admit` checks files against these rules before they are sent to a running
 * job or another node.
 */
import { Hono } from 'hono'
import type { JobSources } from '../../../jobs/job.ts'
import type { ApiContext } from '../context.ts'
import {
  BucketLoginSchema,
  DataAddSchema,
  DataAdmitSchema,
  DataParam,
  HubTokenSchema,
  ImageLoginSchema
} from '../../schema/data.ts'
import { accept } from '../validate.ts'
import { parseRule } from '../../../jobs/people/audience-rules.ts'
import { memberAt } from '../../../jobs/running/requester/ports.ts'
import { checkGranted } from '../../../core/disk/granted.ts'

export function dataRoutes({ node, deputy, pinnedData }: ApiContext) {
  return new Hono()
    .get('/', async (c) => c.json(await node.data.list()))
    .get('/pinned', async (c) => {
      const sources = [...(await node.sourcesInUse()), { data: await pinnedData?.() } as JobSources]
      const pinned = sources.flatMap(({ data = [], unapplied }) =>
        data.flatMap(({ path = '', copy, except = [], placeIn }) => {
          // The work gets these jobs' versions in any case.
          const yieldsTo = placeIn === undefined ? [] : (unapplied?.jobs.map(({ job }) => job) ?? [])
          return path.startsWith('/') && copy === undefined ? { path, except, yieldsTo } : []
        })
      )
      return c.json({ pinned })
    })
    .post('/', accept('json', DataAddSchema), async (c) => {
      const { name, path, only: typed } = c.req.valid('json')
      const only = typed === undefined ? undefined : node.people.checkRule(typed)
      const dataset = await node.data.add(
        name,
        path,
        only !== undefined && parseRule(only) !== undefined ? only : undefined
      )
      // Jobs with this dataset that may use more providers than its new rule allows.
      const lessRestrictedJobs = await node.datasetRules.apply(name)
      return c.json({ ...dataset, widerJobs: lessRestrictedJobs.length === 0 ? undefined : lessRestrictedJobs }, 201)
    })
    .post('/admit', accept('json', DataAdmitSchema), async (c) => {
      const { job, path, morePaths = [], rank } = c.req.valid('json')
      // Throws if the job has no such member to copy to. Check that first, because `datasetRules.admit` cannot be
      // undone.
      if (job !== undefined) memberAt(await node.findJob(job), rank)
      for (const filePath of [path, ...morePaths]) checkGranted(filePath)
      const datasets = await node.datasetRules.admit(job, [path, ...morePaths])
      return c.json({ admitted: true, paths: 1 + morePaths.length, datasets })
    })
    .put('/hub-token', accept('json', HubTokenSchema), async (c) => {
      const { token, hub } = c.req.valid('json')
      node.data.useToken(token, hub)
      return c.json({ kept: true })
    })
    .put('/image-login', accept('json', ImageLoginSchema), async (c) => {
      const { image, login } = c.req.valid('json')
      node.data.useLogin(image, login)
      return c.json({ kept: true })
    })
    .put('/buckets/login', accept('json', BucketLoginSchema), (c) => {
      const { urls, ...login } = c.req.valid('json')
      node.data.useBucketLogin(urls, login)
      return c.json({ kept: true })
    })
    .delete('/buckets/login', async (c) => {
      node.data.retainLogins([])
      const hosts = await deputy.logOut()
      return c.json({ removed: true, ...(hosts.length > 0 && { deputyHosts: hosts }) })
    })
    .delete('/:name', accept('param', DataParam), async (c) => {
      await node.data.remove(c.req.valid('param').name)
      return c.json({ removed: true })
    })
}
