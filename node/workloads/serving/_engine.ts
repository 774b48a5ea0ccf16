/** An engine that answers in the shapes of OpenAI's API, without a model. */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import type { Program } from '../base/_fake-node.ts'

/** The words of its answers, each a token. */
export const WORDS = ['Grüße', ' from', ' the', ' engine']
const USAGE = { prompt_tokens: 7, completion_tokens: WORDS.length, total_tokens: 7 + WORDS.length }

interface Question {
  model: string
  stream?: boolean
  stream_options?: { include_usage?: boolean }
  tools?: Array<{ function: { name: string } }>
  temperature?: number
  input?: string | string[]
  encoding_format?: string
  messages?: unknown
}

/** What tests can change of the engine, and see of it. */
export interface EngineHooks {
  /** Called after the first token of a stream, which goes on when it resolves. */
  onStream?: (res: ServerResponse) => Promise<void>
}

export function openAiEngine({ onStream = async () => {} }: EngineHooks = {}): Program {
  return (): RequestListener => (req, res) => {
    answer(req, res, onStream).catch(() => res.destroy())
  }
}

async function answer(
  req: IncomingMessage,
  res: ServerResponse,
  onStream: (res: ServerResponse) => Promise<void>
): Promise<void> {
  const sendJson = (body: object, status = 200): void =>
    void res.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
  if (req.method === 'GET') return sendJson({ object: 'list', data: [{ id: 'tiny-llm', object: 'model' }] })
  const question = JSON.parse(await text(req)) as Question
  const { model, temperature = 1 } = question
  if (model !== 'tiny-llm') return sendJson(problem(`there is no ${model}`, 'model_not_found'), 404)
  if (temperature > 2) return sendJson(problem('temperature must be at most 2', 'invalid_value'), 400)
  const head = { id: 'answer-1', created: 1, model }
  switch (req.url) {
    case '/v1/embeddings':
      return sendJson({ object: 'list', model, data: embeddings(question), usage: USAGE })
    case '/v1/completions':
      return sendJson({
        ...head,
        object: 'text_completion',
        choices: [{ index: 0, text: WORDS.join('') }],
        usage: USAGE
      })
    case '/v1/chat/completions':
      if (question.stream === true) return await stream(res, head, question, onStream)
      return sendJson({ ...head, object: 'chat.completion', choices: [{ index: 0, ...reply(question) }], usage: USAGE })
    default:
      return sendJson(problem('there is no such path', 'not_found'), 404)
  }
}

function reply({ tools: [tool] = [] }: Question): object {
  if (tool === undefined) return { finish_reason: 'stop', message: { role: 'assistant', content: WORDS.join('') } }
  const call = { id: 'call-1', type: 'function', function: { name: tool.function.name, arguments: '{"city":"Bern"}' } }
  return { finish_reason: 'tool_calls', message: { role: 'assistant', content: null, tool_calls: [call] } }
}

async function stream(
  res: ServerResponse,
  head: object,
  { stream_options: options }: Question,
  onStream: (res: ServerResponse) => Promise<void>
): Promise<void> {
  res.writeHead(200, { 'content-type': 'text/event-stream' })
  const send = (body: object): void =>
    void res.write(`data: ${JSON.stringify({ ...head, object: 'chat.completion.chunk', ...body })}\n\n`)
  for (const [at, content] of WORDS.entries()) {
    send({ choices: [{ index: 0, delta: { content } }] })
    if (at === 0) await onStream(res)
  }
  send({ choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] })
  if (options?.include_usage === true) send({ choices: [], usage: USAGE })
  res.end('data: [DONE]\n\n')
}

/** The vector of a text is its length and a half. */
function embeddings({ input = [], encoding_format: format }: Question): object[] {
  return [input].flat().map((words, index) => {
    const vector = new Float32Array([words.length, 0.5])
    const embedding = format === 'base64' ? Buffer.from(vector.buffer).toString('base64') : [...vector]
    return { object: 'embedding', index, embedding }
  })
}

function problem(message: string, code: string): object {
  return { error: { message, type: 'invalid_request_error', param: null, code } }
}
