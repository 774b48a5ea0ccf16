/** Routes of `/v1/trust`: how much this node risks with each provider. */
import { Hono } from 'hono'
import { TrustChangeSchema } from '../../../jobs/trust/schema.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

export function trustRoutes({ node }: ApiContext) {
  return new Hono()
    .get('/', (c) => c.json(node.trust.view()))
    .put('/', accept('json', TrustChangeSchema), (c) => c.json(node.trust.set(c.req.valid('json'))))
}
