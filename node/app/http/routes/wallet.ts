/** Routes under `/v1/wallet`. They move money, so neither the dashboard nor MCP can call them. */
import { Hono } from 'hono'
import { WalletSendSchema, WalletSetupSchema } from '../../../jobs/wallet/schema.ts'
import type { ApiContext } from '../context.ts'
import { accept } from '../validate.ts'

export function walletRoutes({ node }: ApiContext) {
  return new Hono()
    .get('/', async (c) => c.json(await node.wallet.view()))
    .patch('/', accept('json', WalletSetupSchema), async (c) => c.json(await node.wallet.setup(c.req.valid('json'))))
    .post('/claim', async (c) => c.json(await node.wallet.claim()))
    .post('/withdraw', async (c) => c.json(await node.wallet.withdraw()))
    .post('/send', accept('json', WalletSendSchema), async (c) => c.json(await node.wallet.send(c.req.valid('json'))))
}
