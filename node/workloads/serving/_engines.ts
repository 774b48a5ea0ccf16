/** Programs of replicas that answer as engines for models do, for tests. */
import type { RequestListener, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Program } from '../base/_fake-node.ts'

/** An engine that names itself in `x-replica`, and leaves the answer to questions to the test. */
export const engine =
  (answer: (id: string, res: ServerResponse, body: string) => void): Program =>
  (id, { env }): RequestListener =>
  async (req, res) => {
    res.setHeader('x-replica', id)
    if (req.url === '/health') return void res.end('ok')
    if (req.url === '/v1/models') return void res.end(JSON.stringify({ data: [{ id: env['MODEL'] ?? 'tiny-llm' }] }))
    answer(id, res, await text(req))
  }

export const polite = engine((_, res, body) => res.end(body))

/** Knows only its own model, as engines do. */
export const strict: Program = (id, submission) =>
  engine((_, res, body) => {
    if (JSON.parse(body).model !== (submission.env['MODEL'] ?? 'tiny-llm')) res.statusCode = 404
    res.end(id)
  })(id, submission)

export const readyCount = ({ replicas }: { replicas: Array<{ state: string }> }) =>
  replicas.filter(({ state }) => state === 'ready').length
