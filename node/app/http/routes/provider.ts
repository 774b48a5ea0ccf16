/** Routes about this node as a provider, and about the providers in the network. */
import { Hono } from 'hono'
import { checkConfigPatch, configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import { omitUndefined } from '../../../core/given.ts'
import { isPersonName } from '../../../core/offering/allowed.ts'
import { PeopleError } from '../../../jobs/people/errors.ts'
import { savedOffer } from '../../../jobs/saved-offer.ts'
import { parseSetting } from '../../../core/config/setting.ts'
import { shownValue } from '../../../core/config/options.ts'
import type { ApiContext } from '../context.ts'
import { ApiError } from '../../schema/errors.ts'
import { ProviderQuerySchema } from '../../schema/providers.ts'
import { EndJobSchema, HostedQuery, MissedQuery, PauseSchema, ProviderPatchSchema } from '../../schema/status.ts'
import { Needs } from '../../schema/common.ts'
import { QuoteQuery } from '../../schema/models.ts'
import { quoteOf } from '../quote.ts'
import { accept, check } from '../validate.ts'

export function providerRoutes({ node, settings, deputyHost }: ApiContext) {
  const entriesOf = (word: string): string[] => {
    try {
      return isPersonName(word) ? node.people.findVerified(word).allow : [word]
    } catch (cause) {
      if (!(cause instanceof PeopleError)) throw cause
      throw new ApiError(400, 'ERR_BAD_REQUEST', `allow: ${cause.message}`, '', { cause })
    }
  }
  return new Hono()
    .post('/providers/search', accept('json', ProviderQuerySchema), async (c) => {
      const { needs, limit, measure } = c.req.valid('json')
      const fullNeeds = { ...needs, archiveBytes: 0, requirements: '', dataBytes: 0 }
      return c.json(await node.providers(fullNeeds, { limit, signal: c.req.raw.signal, known: true, measure }))
    })
    .get('/providers/quote', accept('query', QuoteQuery), async (c) => {
      const { only, acceptClaimed, ...flags } = c.req.valid('query')
      const { readNeeds } = await import('../../submit/job/needs.ts')
      const needs = check(Needs, readNeeds(omitUndefined({ ...flags, acceptClaimed: acceptClaimed && true })))
      return c.json(await quoteOf(node, { needs, only, command: [] }))
    })
    .get('/provider/history', accept('query', HostedQuery), async (c) => {
      const { fromAt, toAt } = c.req.valid('query')
      return c.json({
        jobs: await node.provider.history(fromAt, toAt),
        hosts: await node.provider.contactedHosts(fromAt, toAt)
      })
    })
    .get('/provider/missed', accept('query', MissedQuery), async (c) =>
      c.json(await node.provider.missed(c.req.valid('query').days))
    )
    .get('/provider/usage', (c) => c.json({ meters: node.provider.usage() }))
    .get('/provider/deputies', async (c) => c.json(await deputyHost.list()))
    .delete('/provider/deputies/:who', async (c) => c.json({ removed: await deputyHost.remove(c.req.param('who')) }))
    .get('/provider', (c) => c.json(node.provider.view()))
    .patch('/provider', accept('json', ProviderPatchSchema), async (c) => {
      const { save, allow, ...others } = c.req.valid('json')
      const patch = { ...others, ...(allow && { allow: allow.flatMap(entriesOf) }) }
      const changed = savedOffer(patch)
      const file = save === true ? configFileOf((await node.status()).dataDir) : undefined
      // Validate first, so that a rejected request changes nothing. Numbers that are not saved may be outside the
      // setting's range.
      if (file !== undefined) checkConfigPatch(file, changed)
      else if (patch.region !== undefined) parseSetting('region', patch.region, 'region')
      const view = await node.provider.set(patch)
      // Otherwise `swarm config` would keep showing the values from startup.
      for (const row of settings) if (row.key in changed) row.value = shownValue(row.key, changed[row.key])
      if (file !== undefined) patchConfigFile(file, changed)
      return c.json(view)
    })
    .post('/provider/pause', accept('json', PauseSchema), (c) => c.json(node.provider.pause(c.req.valid('json'))))
    .post('/provider/end', accept('json', EndJobSchema), (c) => c.json(node.provider.endJob(c.req.valid('json').job)))
    .post('/provider/reclaim', accept('json', EndJobSchema.partial()), async (c) =>
      c.json(await node.provider.reclaim(c.req.valid('json').job))
    )
    .post('/provider/resume', (c) => c.json(node.provider.resume()))
}
