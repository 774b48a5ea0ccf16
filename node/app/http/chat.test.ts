import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { createApi } from './app.ts'
import type { ApiContext } from './context.ts'

/** The API beside a server that plays the gateway of services. */
async function setUp(t: ExecutionContext, answer: (body: object, res: ServerResponse) => void) {
  const keys: unknown[] = []
  const onRequest = async (req: IncomingMessage, res: ServerResponse): Promise<void> => {
    keys.push(`${req.url} ${req.headers.authorization}`)
    answer(JSON.parse(await text(req)) as object, res)
  }
  const gateway = createServer((req, res) => void onRequest(req, res))
  await new Promise<void>((resolve) => gateway.listen(0, '127.0.0.1', resolve))
  t.teardown(() => gateway.close())
  const url = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}/qwen`
  const services = { view: async () => ({ url }), list: async () => ({ key: 'sk-1', joined: [] }) }
  const api = createApi({ services, onFault: () => {} } as unknown as ApiContext, '0.2.0')
  const ask = async (): Promise<Response> =>
    await api.request('/v1/services/qwen/chat', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ model: 'qwen', messages: [{ role: 'user', content: 'hello' }] })
    })
  return { ask, keys }
}

test('a served model answers in pieces, without its key in the browser', async (t) => {
  const { ask, keys } = await setUp(t, (body, res) => {
    t.like(body, { model: 'qwen', stream: true })
    res.end('data: {"choices":[{"delta":{"content":"hi"}}]}\n\ndata: [DONE]\n\n')
  })
  const response = await ask()
  t.is(response.headers.get('content-type'), 'text/event-stream')
  t.regex(await response.text(), /"content":"hi"/)
  t.deepEqual(keys, ['/qwen/v1/chat/completions Bearer sk-1'])
})

test('the reason of a service that refuses is passed on', async (t) => {
  const { ask } = await setUp(t, (_, res) => res.writeHead(404).end('{"error":{"message":"no such model"}}'))
  const response = await ask()
  t.is(response.status, 502)
  t.like((await response.json()) as object, { message: 'no such model' })
})
