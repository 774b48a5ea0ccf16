import test from 'ava'
import { listen } from './_server.ts'
import { WebClient } from './web-client.ts'

test('a login in the content of a request goes to no other server', async (t) => {
  let arrived = 0
  const other = await listen((_request, response) => {
    arrived += 1
    response.end('x')
  })
  t.teardown(other.close)
  const asked = await listen((_request, response) => response.writeHead(307, { location: other.url }).end())
  t.teardown(asked.close)
  const web = new WebClient('registry', { chosen: new URL(asked.url).host })
  t.teardown(() => web.close())
  const signal = AbortSignal.timeout(60_000)
  await t.throwsAsync(web.get(asked.url, { method: 'POST', content: 'refresh_token=secret', signal }), {
    message: /and requests meant for/
  })
  t.is(arrived, 0)
})
