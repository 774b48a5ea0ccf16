/** Routes under `/v1/services`: HTTP servers with replicas on providers. */
import { Hono } from 'hono'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import type { ApiContext } from '../context.ts'
import { beginWorkload } from '../left-out.ts'
import { ApiError } from '../../schema/errors.ts'
import { ChatSchema, ServiceParam, ServiceScaleSchema, ServiceSubmitSchema } from '../../schema/services.ts'
import { MAX_WAIT_MS, SinceQuery } from '../../schema/common.ts'
import { accept } from '../validate.ts'

export function serviceRoutes({ node, services }: ApiContext) {
  const service = accept('param', ServiceParam)
  return new Hono()
    .get('/', async (c) => c.json(await services.list()))
    .post('/', accept('json', ServiceSubmitSchema), async (c) =>
      c.json(await beginWorkload(node, services, c.req.valid('json')), 201)
    )
    .get('/:service', service, async (c) => c.json(await services.view(c.req.valid('param').service)))
    .post('/:service/chat', service, accept('json', ChatSchema), async (c) => {
      // Go through the service's gateway, which picks a replica and starts one if none is running.
      const { service: name } = c.req.valid('param')
      const { address, key, joined } = await services.list()
      const isElsewhere = joined.some((view) => view.name === name && view.places !== undefined)
      const url = isElsewhere ? new URL(name, address).href : (await services.view(name)).url
      const response = await fetch(`${url}/v1/chat/completions`, {
        method: 'POST',
        headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
        body: JSON.stringify({ ...c.req.valid('json'), stream: true }),
        signal: c.req.raw.signal
      })
      if (!response.ok) throw new ApiError(502, 'ERR_SERVICE_ANSWER', await reasonOf(response))
      // Some servers ignore `stream`. No other type is passed on, because a provider could send a page.
      const isJson = response.headers.get('content-type')?.startsWith('application/json') === true
      return new Response(response.body, {
        headers: { 'content-type': isJson ? 'application/json' : 'text/event-stream' }
      })
    })
    .get('/:service/wait', service, accept('query', SinceQuery), async (c) => {
      const signal = AbortSignal.any([c.req.raw.signal, AbortSignal.timeout(MAX_WAIT_MS)])
      return c.json(await services.wait(c.req.valid('param').service, c.req.valid('query').since, signal))
    })
    .patch('/:service', service, accept('json', ServiceScaleSchema), async (c) =>
      c.json(await services.change(c.req.valid('param').service, c.req.valid('json')))
    )
    .post('/:service/replace', service, async (c) =>
      c.json(await services.change(c.req.valid('param').service, { mayPause: true }))
    )
    .delete('/:service', service, async (c) => {
      await services.stop(c.req.valid('param').service)
      return c.json({ stopped: true })
    })
}

/** Extracts the message from a service's error response, in OpenAI's format or as plain text. */
async function reasonOf(response: Response): Promise<string> {
  const text = await response.text()
  const { message } = (tryParseJsonObject(text)?.['error'] ?? {}) as { message?: string }
  return message ?? (text.slice(0, 1000) || `the service responded with status ${response.status}`)
}
