/** Routes under `/v1/deputy`: the node that manages this user's detached work on another machine. */
import { Hono } from 'hono'
import { REPORT_WAIT_MS, sectionOf } from '../../../deputies/list.ts'
import { DeputyQuery, HostsQuery, LoginAnswersSchema, UseDeputySchema } from '../../../deputies/own/schema.ts'
import { reportedRows } from '../../../deputies/reported-rows.ts'
import { DeputyRowsQuery, HandoverSchema } from '../../schema/deputy.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

export function deputyRoutes({ deputy }: ApiContext) {
  return new Hono()
    .get('/', accept('query', DeputyQuery), async (c) => {
      const view = await deputy.view(c.req.valid('query').waitMs)
      const untoldHosts = deputy.untoldHosts()
      return c.json({ deputy: view, untoldHosts: untoldHosts.length === 0 ? undefined : untoldHosts })
    })
    .put('/', accept('json', UseDeputySchema), async (c) => {
      await deputy.use(c.req.valid('json').host)
      return c.json({ deputy: await deputy.view() })
    })
    .delete('/', async (c) => c.json(await deputy.remove()))
    .put('/logins', accept('json', LoginAnswersSchema), async (c) => {
      deputy.allowLogins(c.req.valid('json'))
      return c.json({ deputy: await deputy.view() })
    })
    .get('/jobs', accept('query', DeputyRowsQuery), async (c) => {
      const { state: states, ...filters } = c.req.valid('query')
      const view = await deputy.view(REPORT_WAIT_MS)
      const { rows, knownSinceAt } = reportedRows(view?.report, { ...filters, states }, true)
      return c.json({ deputy: view && { ...view, report: undefined }, rows, isComplete: knownSinceAt === 0 })
    })
    .get('/services', async (c) => {
      const view = await deputy.view(REPORT_WAIT_MS)
      const { rows, lacks } = sectionOf(view?.report, 'services')
      return c.json({ deputy: view && { ...view, report: undefined }, rows, isComplete: lacks === 'none' })
    })
    .get('/hosts', accept('query', HostsQuery), async (c) =>
      c.json({ hosts: await deputy.offers(c.req.valid('query')) })
    )
    .post('/check', accept('json', HandoverSchema), async (c) => {
      const { jobs, isChosen = false, isService } = c.req.valid('json')
      return c.json({ reason: await deputy.findObstacle(jobs, isChosen, isService) })
    })
}
