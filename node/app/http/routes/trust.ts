/**
 * Routes under `/v1/trust`: how much money this node may risk with each provider that it pays through a payment
 * channel.
 */
import { Hono } from 'hono'
import { TrustChangeSchema } from '../../../jobs/trust/schema.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

export function trustRoutes({ node }: ApiContext) {
  return new Hono()
    .get('/', (c) => c.json(node.trust.view()))
    .put('/', accept('json', TrustChangeSchema), (c) => c.json(node.trust.set(c.req.valid('json'))))
}
