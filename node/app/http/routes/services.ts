/** Routes below `/v1/services`: programs that answer requests, with replicas on several providers. */
import { Hono } from 'hono'
import { fieldsIn } from '../../../core/text/json.ts'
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
      // Its gateway finds a replica, and starts one if none runs.
      const { url } = await services.view(c.req.valid('param').service)
      const { key } = await services.list()
      const answer = await fetch(`${url}/v1/chat/completions`, {
        method: 'POST',
        headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
        body: JSON.stringify({ ...c.req.valid('json'), stream: true }),
        signal: c.req.raw.signal
      })
      if (!answer.ok) throw new ApiError(502, 'ERR_SERVICE_ANSWER', await reasonOf(answer))
      return new Response(answer.body, { headers: { 'content-type': 'text/event-stream' } })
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

/** What a service says instead of an answer, in the form of OpenAI's API or its own. */
async function reasonOf(answer: Response): Promise<string> {
  const text = await answer.text()
  const { message } = (fieldsIn(text)?.['error'] ?? {}) as { message?: string }
  return message ?? (text.slice(0, 1000) || `the service responded with status ${answer.status}`)
}
