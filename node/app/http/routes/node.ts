/**
 * Routes about the node itself: status, dashboard (`page` in the context), peers, metrics, events, the network file
 * that the maintainers sign, and shutdown.
 */
import { join } from 'node:path'
import { Hono } from 'hono'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { webStream } from '../../../core/web-stream.ts'
import { withDeputyJobs } from '../../../deputies/own/queue-rows.ts'
import { withHostedJobs } from '../../../jobs/machines/hosted-rows.ts'
import type { ApiContext } from '../context.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import { ApiError } from '../../schema/errors.ts'
import { EventsQuery } from '../../schema/jobs.ts'
import { DrainSchema, PackedFileSchema, DashboardListenSchema, ShutdownSchema } from '../../schema/status.ts'
import { accept } from '../validate.ts'
import { streamedEvents } from './streamed.ts'

/** The deputy's last report lacks the jobs that its workloads have started since. */
const DEPUTY_WAIT_MS = 1000

export function nodeRoutes(context: ApiContext) {
  const { node, page, settings, shutdown, onFault } = context
  return new Hono()
    .get('/status', async (c) => {
      const status = await node.status()
      const damaged = (await context.damaged?.()) ?? []
      return c.json({ ...status, warnings: [...status.warnings, ...damaged.map(({ message }) => message)] })
    })
    .post('/dashboard', async (c) => c.json({ url: await page.open() }))
    .put('/dashboard/network', accept('json', DashboardListenSchema), async (c) => {
      const { dataDir } = await node.status()
      return c.json(await page.openNetwork(c.req.valid('json').host, join(dataDir, 'page')))
    })
    .delete('/dashboard/network', async (c) => {
      await page.closeNetwork()
      return c.json({ closed: true })
    })
    .get('/network-file', (c) => c.json({ file: Buffer.from(node.maintainers.pack()).toString('base64') }))
    .post('/network-file', accept('json', PackedFileSchema), (c) =>
      c.json(node.maintainers.publish(Buffer.from(c.req.valid('json').file, 'base64')), 201)
    )
    .get('/settings', (c) => c.json({ settings: [...settings] }))
    .get('/peers', (c) => c.json({ peers: node.peers() }))
    .get('/queue', async (c) => {
      const [queue, deputy] = await Promise.all([node.machines.queue(), context.deputy.view(DEPUTY_WAIT_MS)])
      const { leases, queue: queued = [] } = node.provider.view()
      return c.json(withHostedJobs(withDeputyJobs(queue, deputy?.report), [...leases, ...queued], node.people))
    })
    .get('/machines', async (c) => c.json({ machines: await node.machines.list() }))
    .get('/machines/:peer', async (c) => c.json(await node.machines.find(c.req.param('peer'))))
    .delete('/machines/:peer', async (c) => {
      const text = c.req.param('peer')
      await node.machines.forget(PEER_ID.test(text) ? text : (await node.machines.find(text)).peer)
      return c.json({ forgotten: true })
    })
    .get('/metrics', async (c) => c.text(await node.metrics(), 200, { 'content-type': 'text/plain; version=0.0.4' }))
    .get('/store', (c) => c.body(webStream(node.dumpStore()), 200, { 'content-type': 'application/octet-stream' }))
    .get('/events', accept('query', EventsQuery), (c) => {
      const disconnected = new AbortController()
      const events = node.events({ ...c.req.valid('query'), signal: disconnected.signal })
      return streamedEvents(context, c, events, ({ event }) => event, disconnected)
    })
    .post('/drain', accept('json', DrainSchema), async (c) => {
      const { stop, restart, ...options } = c.req.valid('json')
      // The drain runs in the background, so that it continues if the client disconnects.
      const drained = node.provider.drain(options)
      const stopWhenDrained = async (): Promise<void> =>
        (await drained) && stop ? await shutdown({ restart }) : undefined
      void stopWhenDrained().catch((error: unknown) => (isStopping(error) ? undefined : onFault(error)))
      return c.json(node.provider.view())
    })
    .post('/shutdown', accept('json', ShutdownSchema), async (c) => {
      const { leases } = node.provider.view()
      if (leases.length > 0 && !c.req.valid('json').force) {
        const jobs = leases.map((lease) => `${lease.job} (${lease.name})`).join(', ')
        throw new ApiError(
          409,
          'ERR_LEASES_RUN',
          `hosted jobs are running on this node: ${jobs}`,
          'let them finish first: `swarm stop --when-idle`, or stop them now: `swarm stop --force`'
        )
      }
      if (leases.length > 0) await node.provider.endLeases()
      await shutdown({ restart: c.req.valid('json').restart })
      return c.json({ stopping: true })
    })
}

/** Whether the error only means that the node is already stopping, because of another request or a signal. */
function isStopping(error: unknown): boolean {
  return error instanceof NodeError && error.code === NodeErrorCode.stopping
}
