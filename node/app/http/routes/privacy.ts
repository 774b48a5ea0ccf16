/** Routes below `/v1/privacy`: which providers get the jobs that do not say so themselves. */
import { Hono } from 'hono'
import { configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import type { ConfigRow } from '../../../core/config/options.ts'
import { given } from '../../../core/given.ts'
import { isWithin, stricterOf, ANYONE } from '../../../core/text/only.ts'
import { ApiError } from '../../schema/errors.ts'
import { exposureOf } from '../exposure.ts'
import type { ApiContext } from '../context.ts'
import { PrivacyChangeSchema, PrivacyCheckSchema } from '../../schema/people.ts'
import { accept } from '../validate.ts'

export function privacyRoutes({ node, settings }: ApiContext) {
  // A copy, because a change overwrites the row.
  let atStart: ConfigRow | undefined
  return new Hono()
    .get('/', (c) => c.json({ only: node.people.only }))
    .post('/check', accept('json', PrivacyCheckSchema), async (c) => {
      const { jobs, callerOnly = '' } = c.req.valid('json')
      if (jobs.length > 0 && !isWithin(node.people.only, callerOnly.trim())) {
        const problem = `SWARM_ONLY is ${callerOnly}, but the running node's setting is ${node.people.only || ANYONE}, so nothing was sent`
        throw new ApiError(
          400,
          'ERR_ONLY',
          problem,
          'pass --only for this job, or change the setting with `swarm only`'
        )
      }
      return c.json(given({ warning: await exposureOf(node, jobs) }))
    })
    .put('/', accept('json', PrivacyChangeSchema), async (c) => {
      const { only } = c.req.valid('json')
      node.people.checkRule(only)
      atStart ??= structuredClone(
        settings.find(({ key, source }) => key === 'only' && (source === 'flag' || source === 'environment'))
      )
      if (atStart !== undefined && stricterOf(only, atStart.value) === undefined) {
        const name = atStart.source === 'flag' ? atStart.flag : atStart.variable
        const problem = `the node was started with ${name}=${atStart.value}, which would conflict with ${only} at its next start`
        throw new ApiError(400, 'ERR_ONLY', problem, `restart the node without ${name}, then repeat the command`)
      }
      patchConfigFile(configFileOf((await node.status()).dataDir), { only })
      node.people.only = only
      for (const row of settings) if (row.key === 'only') Object.assign(row, { value: only, source: 'file' })
      return c.json({ only })
    })
}
