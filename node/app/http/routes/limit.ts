/** Routes below `/v1/limit`: how much money this node's jobs may spend. */
import { Hono } from 'hono'
import { shownValue } from '../../../core/config/options.ts'
import { formatAmount } from '../../../core/text/money.ts'
import { SetLimitSchema } from '../../../jobs/limit/schema.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

const OVERRIDDEN_WARNING =
  'the node was started with --monthly-limit or SWARM_MONTHLY_LIMIT; remove that, or a restart restores it'

export function limitRoutes({ node, settings }: ApiContext) {
  return new Hono()
    .get('/', (c) => c.json(node.limit.view()))
    .put('/', accept('json', SetLimitSchema), (c) => {
      const view = node.limit.set(c.req.valid('json').limit ?? undefined)
      const text = view.limit && formatAmount(view.limit.micro, view.limit.currency)
      const row = settings.find(({ key }) => key === 'monthlyLimit')
      if (row !== undefined) row.value = shownValue(row.key, text)
      const isOverridden = row !== undefined && !['default', 'file'].includes(row.source)
      return c.json({ ...view, ...(isOverridden && { warning: OVERRIDDEN_WARNING }) })
    })
}
