/** Routes for statements and earnings. */
import { Hono } from 'hono'
import { MarkSchema, StatementQuery, StatementSchema, StatementsQuery } from '../../../jobs/bills/schema.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

/** A statement takes about 1.5 kB for each receipt. */
export const MAX_STATEMENT_BYTES: number = 256 * 1024 * 1024

export function billRoutes({ node }: ApiContext) {
  return new Hono()
    .get('/earnings', async (c) => c.json(await node.bills.earnings()))
    .get('/statement', accept('query', StatementQuery), async (c) => {
      const { who, month } = c.req.valid('query')
      return c.json(await node.bills.statement(who, month))
    })
    .get('/statements', accept('query', StatementsQuery), async (c) =>
      c.json(await node.bills.statements(c.req.valid('query').month))
    )
    .post('/statement/check', accept('json', StatementSchema), async (c) =>
      c.json(await node.bills.check(c.req.valid('json')))
    )
    .post('/statement/mark', accept('json', MarkSchema), async (c) => {
      const { statement, paid } = c.req.valid('json')
      return c.json(await node.bills.mark(statement, paid))
    })
}
