/** Routes below `/v1/privacy`: which providers get the jobs that do not say so themselves. */
import { Hono } from 'hono'
import { configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import { given } from '../../../core/given.ts'
import { exposureOf } from '../exposure.ts'
import type { ApiContext } from '../context.ts'
import { PrivacyChangeSchema, PrivacyCheckSchema } from '../schema/people.ts'
import { accept } from '../validate.ts'

export function privacyRoutes({ node, settings }: ApiContext) {
  return new Hono()
    .get('/', (c) => c.json({ only: node.people.only }))
    .post('/check', accept('json', PrivacyCheckSchema), async (c) =>
      c.json(given({ warning: await exposureOf(node, c.req.valid('json').jobs) }))
    )
    .put('/', accept('json', PrivacyChangeSchema), async (c) => {
      const { only } = c.req.valid('json')
      node.people.checkRule(only)
      patchConfigFile(configFileOf((await node.status()).dataDir), { only })
      node.people.only = only
      for (const row of settings) if (row.key === 'only') row.value = only
      return c.json({ only })
    })
}
