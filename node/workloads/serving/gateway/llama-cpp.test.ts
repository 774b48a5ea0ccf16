import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import OpenAI from 'openai'
import { openAiRoutes } from '../../openai/routes.ts'
import { setUp, until } from '../_set-up.ts'

const CONTEXT_LENGTH = 64
const OUTPUT = [{ type: 'message', role: 'assistant', content: [{ type: 'output_text', text: 'Grüße' }] }]

/** The engine writes 16 tokens, counts a token for each character of the input, and always reports `completed`, or sends `reply`. */
async function serve(t: ExecutionContext, owner: string) {
  const all = await setUp(t, () => (req, res) => {
    if (req.method === 'GET')
      return void res.end(JSON.stringify({ data: [{ id: 'm', owned_by: owner, meta: { n_ctx: CONTEXT_LENGTH } }] }))
    void text(req).then((body) => {
      const { input = '', stream, reply } = JSON.parse(body) as { input?: string; stream?: boolean; reply?: string }
      if (reply !== undefined) {
        res.setHeader('content-type', stream ? 'text/event-stream' : 'application/json')
        for (const byte of Buffer.from(reply)) res.write(Buffer.of(byte))
        return void res.end()
      }
      const usage = { input_tokens: input.length, output_tokens: 16 }
      const response = { object: 'response', output: OUTPUT, status: 'completed', usage }
      res.setHeader('content-type', stream ? 'text/event-stream' : 'application/json')
      if (!stream) return void res.end(JSON.stringify(response))
      const events = [
        { type: 'response.output_text.delta', delta: 'Grüße' },
        { type: 'response.completed', response }
      ].map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`)
      for (const byte of Buffer.from(events.join(''))) res.write(Buffer.of(byte))
      res.end()
    })
  })
  await all.begin()
  await until(all.services, ({ state, models }) => state === 'ready' && models.length > 0)
  const { address, key } = await all.services.list()
  return { ...all, client: new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 }) }
}

const format = { type: 'json_schema', schema: {} }
const REQUESTS: Array<[path: string, fields: object, isIgnored: boolean]> = [
  ['chat/completions', { tool_choice: 'required' }, true],
  ['chat/completions', { tool_choice: { type: 'function', function: { name: 'f' } } }, true],
  ['responses', { tool_choice: 'required' }, true],
  ['messages', { tool_choice: { type: 'any' } }, true],
  ['responses', { text: { format } }, true],
  ['messages', { output_config: { format } }, true],
  ['messages', { output_format: format }, true],
  ['chat/completions', { tool_choice: 'auto', response_format: format }, false],
  ['responses', { text: { format: { type: 'text' } } }, false],
  ['messages', { tool_choice: { type: 'auto' }, output_config: { effort: 'low' } }, false],
  ['messages/count_tokens', { output_format: format }, false]
]

for (const owner of ['llamacpp', 'vllm'])
  test(`only what llama.cpp would ignore is refused: ${owner}`, async (t) => {
    const { ask } = await serve(t, owner)
    for (const [path, fields, isIgnored] of REQUESTS) {
      const response = await ask({ model: 'chat', ...fields }, { path: `/v1/${path}` })
      const { error } = (await response.json()) as { error?: { param: string } }
      const expected = isIgnored && owner === 'llamacpp' ? [400, Object.keys(fields)[0]] : [200, undefined]
      t.deepEqual([response.status, error?.param], expected, `${path} ${JSON.stringify(fields)}`)
    }
  })

const named = (name: string): object => ({ type: 'function', function: { name } })
const CALL = { choices: [{ message: { tool_calls: [{ type: 'function', ...named('f') }] } }] }
const FORCED: Array<[path: string, choice: unknown, reply: object, status: number]> = [
  ['chat/completions', 'required', CALL, 200],
  ['chat/completions', named('f'), CALL, 200],
  ['chat/completions', named('g'), CALL, 400],
  ['chat/completions', 'required', { choices: [{ message: { content: JSON.stringify(CALL), tool_calls: [] } }] }, 400],
  ['chat/completions', 'required', { choices: [{ finish_reason: 'length' }] }, 200],
  ['responses', { type: 'function', name: 'f' }, { output: [{ type: 'function_call', name: 'f' }] }, 200],
  ['messages', { type: 'tool', name: 'f' }, { content: [{ type: 'tool_use', name: 'f' }] }, 200],
  ['messages', { type: 'any' }, { content: [{ type: 'text', text: 'Grüße' }] }, 400]
]

test('a forced tool call is refused only if the engine does not make it, also in a stream', async (t) => {
  const { ask } = await serve(t, 'llamacpp')
  for (const stream of [false, true])
    for (const [path, choice, answer, status] of FORCED) {
      const reply = stream ? `data: {}\n\ndata: ${JSON.stringify(answer)}\n\n` : JSON.stringify(answer)
      const fields = { model: 'chat', stream, stream_options: { include_usage: true }, tool_choice: choice, reply }
      const response = await ask(fields, { path: `/v1/${path}` })
      t.deepEqual([response.status, (await response.text()) === reply], [status, status === 200], reply)
    }
})

test('a response that reaches its limit or fills the context is incomplete, also in a stream', async (t) => {
  const { client } = await serve(t, 'llamacpp')
  for (const [fields, status] of [
    [{ max_output_tokens: 16 }, 'incomplete'],
    [{ input: 'x'.repeat(CONTEXT_LENGTH - 16) }, 'incomplete'],
    [{ max_output_tokens: 17 }, 'completed'],
    [{}, 'completed']
  ] as const) {
    const request = { model: 'chat', input: 'Hi', ...fields }
    const details = status === 'incomplete' ? { reason: 'max_output_tokens' } : undefined
    const response = { status, incomplete_details: details, output: OUTPUT }
    t.like(await client.responses.create(request), response)
    const events = await Array.fromAsync(await client.responses.create({ ...request, stream: true }))
    t.like(events, [{ delta: 'Grüße' }, { type: `response.${status}`, response }])
  }
})

test('the lines of a batch are refused and marked too', async (t) => {
  const { client, node, services, dataDir } = await serve(t, 'llamacpp')
  const routes = openAiRoutes({ node: node as never, services, dataDir })
  await routes.open()
  t.teardown(async () => await routes.close())
  const lines = [{ max_output_tokens: 16 }, { text: { format } }].map((fields, at) =>
    JSON.stringify({ custom_id: `${at}`, method: 'POST', url: '/v1/responses', body: { model: 'chat', ...fields } })
  )
  const file = await client.files.create({ file: new File([lines.join('\n')], 'in.jsonl'), purpose: 'batch' })
  let batch = await client.batches.create({
    input_file_id: file.id,
    endpoint: '/v1/responses',
    completion_window: '24h'
  })
  while (!['completed', 'failed'].includes(batch.status)) batch = await client.batches.retrieve(batch.id)
  const lineIn = async (id = ''): Promise<unknown> => JSON.parse(await (await client.files.content(id)).text())
  t.like(await lineIn(batch.output_file_id), { response: { body: { status: 'incomplete' } } })
  t.like(await lineIn(batch.error_file_id), { response: { status_code: 400 } })
})
