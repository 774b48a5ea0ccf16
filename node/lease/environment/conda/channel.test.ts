import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, createServer as createListener, type Server } from 'node:net'
import test from 'ava'
import { JobApiServer } from '../../../files/job-api/server.ts'
import { CondaChannel } from './channel.ts'
import { condaAccess } from './consent.ts'

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a job reads only files of the channel, up to its limit', async (t) => {
  const asked: unknown[] = []
  const mirror = createServer(({ url }, response) => response.end(String(asked.push(url))))
  const channel = new CondaChannel({ url: `${await listen(mirror)}/mirror`, maxBytes: 1 })
  const api = new JobApiServer().add(channel)
  const listener = createListener()
  t.teardown(() => {
    for (const each of [api, channel, mirror]) each.close()
  })
  api.serve(listener)
  const url = `${await listen(listener)}/conda-forge`
  t.is(await (await fetch(`${url}/noarch/a-1-0.conda?query`)).text(), '1')
  t.is((await fetch(`${url}/noarch/..%2F..%2Fa-1-0.conda`)).status, 404)
  t.is((await fetch(`${url}/noarch/a-1-0.conda`, { method: 'PUT' })).status, 405)
  t.deepEqual(asked, ['/mirror/noarch/a-1-0.conda'])
  await t.throwsAsync(fetch(`${url}/noarch/a-1-0.conda`))
  t.regex(channel.problem ?? '', /at most 1 bytes/)
})

test('the owner can refuse conda, and a node of a test uses no channel but the one that it names', (t) => {
  const settings = { conda: true, build: true, condaMirror: 'http://127.0.0.1/mirror/', maxEnvironmentsGib: 1 }
  t.is(condaAccess(settings)?.url, 'http://127.0.0.1/mirror')
  for (const change of [{ conda: false }, { build: false }, { condaMirror: 'none' }, { condaMirror: undefined }])
    t.is(condaAccess({ ...settings, ...change }), undefined)
})
