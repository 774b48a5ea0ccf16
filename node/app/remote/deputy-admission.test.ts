import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { DeputyAdmission } from './deputy-admission.ts'

test('a logout during the upload keeps the logins from the host', async (t) => {
  const dir = await scratch(t)
  const socket = join(dir, 'node')
  const deputy = { logins: { bucket: true } as object }
  const node = createServer((_, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ deputy }))
  })
  t.teardown(() => node.close().closeAllConnections())
  await once(node.listen(socket), 'listening')
  const requests: string[] = []
  const link = { host: 'anna', call: async (_: string, path: string) => void requests.push(path) }
  const env = { HOME: dir, AWS_ENDPOINT_URL: 'http://127.0.0.1:1', AWS_ACCESS_KEY_ID: 'me', AWS_SECRET_ACCESS_KEY: 'x' }
  const invocation = { flags: { yes: true }, env }
  const admission = new DeputyAdmission(link as never, { socket, config: {} } as never, invocation as never)
  const logins = (await admission.admit([{ uploadTo: { url: 's3://lab/out' } }]))!
  await admission.give(logins)
  deputy.logins = {}
  await t.throwsAsync(admission.give(logins), { message: /anna gets only after `swarm deputy use anna --logins`/ })
  t.deepEqual(requests, ['/admission', '/logins'])
})
