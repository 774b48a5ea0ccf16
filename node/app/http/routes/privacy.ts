/**
 * Routes under `/v1/privacy`: the default `only` setting, which limits the providers of jobs that do not set their own,
 * and the secrets that the user has allowed to upload.
 */
import { Hono } from 'hono'
import { configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import type { ConfigRow } from '../../../core/config/options.ts'
import { omitUndefined } from '../../../core/given.ts'
import { isWithin, stricterOf, ANYONE } from '../../../core/text/only.ts'
import { ApiError } from '../../schema/errors.ts'
import { exposureOf } from '../exposure.ts'
import type { ApiContext } from '../context.ts'
import { PrivacyChangeSchema, PrivacyCheckSchema, SecretsAllowSchema } from '../../schema/people.ts'
import { accept } from '../validate.ts'

export function privacyRoutes({ node, settings }: ApiContext) {
  // The `only` setting from a startup flag or variable. It is a copy, because a change overwrites the row.
  let startupSetting: ConfigRow | undefined
  return new Hono()
    .get('/', (c) => c.json({ only: node.people.only }))
    .post('/check', accept('json', PrivacyCheckSchema), async (c) => {
      const { jobs, callerOnly = '' } = c.req.valid('json')
      const setting = node.people.defaultRule?.group ?? (node.people.only || ANYONE)
      if (jobs.length > 0 && !isWithin(setting, callerOnly.trim())) {
        const problem = `SWARM_ONLY is ${callerOnly}, but the running node's setting is ${setting}, so nothing was sent`
        throw new ApiError(
          400,
          'ERR_ONLY',
          problem,
          'pass --only for this job, or change the setting with `swarm only`'
        )
      }
      return c.json(omitUndefined({ warning: await exposureOf(node, jobs) }))
    })
    .post('/secrets', accept('json', SecretsAllowSchema), (c) =>
      c.json({ allowed: node.secrets.allow(c.req.valid('json').allow) })
    )
    .put('/', accept('json', PrivacyChangeSchema), async (c) => {
      const only = node.people.checkRule(c.req.valid('json').only)
      startupSetting ??= structuredClone(
        settings.find(({ key, source }) => key === 'only' && (source === 'flag' || source === 'environment'))
      )
      if (startupSetting !== undefined && stricterOf(only, startupSetting.value) === undefined) {
        const name = startupSetting.source === 'flag' ? startupSetting.flag : startupSetting.variable
        const problem = `the node was started with ${name}=${startupSetting.value}, which would conflict with ${only} at its next start`
        throw new ApiError(400, 'ERR_ONLY', problem, `restart the node without ${name}, then repeat the command`)
      }
      patchConfigFile(configFileOf((await node.status()).dataDir), { only })
      node.people.only = only
      for (const row of settings) if (row.key === 'only') Object.assign(row, { value: only, source: 'file' })
      return c.json({ only })
    })
}
