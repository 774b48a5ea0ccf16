import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { Hono } from 'hono'
import { ServiceAddress } from './address.ts'

test('other parts of the API answer below /v1 at the same address, for the key of this node alone', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-address-'))
  const address = new ServiceAddress({ folder, services: () => [], webOrigins: [] })
  t.teardown(async () => {
    await address.close()
    await rm(folder, { recursive: true, force: true })
  })
  const files = new Hono()
    .get('/v1/files/:id', (c) => c.json({ id: c.req.param('id') }))
    .post('/v1/files', async (c) => {
      let bytes = 0
      for await (const part of c.req.raw.body ?? []) bytes += part.length
      return c.json({ bytes })
    })
    .onError((error) => {
      throw error
    })
    .get('/v1/files/broken/content', () => {
      throw new Error('the disk is full')
    })
  address.addRoute('files', { answer: files.fetch })
  const { port, key } = await address.open()
  const ask = async (path: string, init: RequestInit = {}) =>
    await fetch(`http://127.0.0.1:${port}/v1/${path}`, { headers: { authorization: `Bearer ${key}` }, ...init })
  t.deepEqual(await (await ask('files/file-1?x=1')).json(), { id: 'file-1' })
  t.deepEqual(await (await ask('/files//file-1')).json(), { id: 'file-1' })
  const bytes = 1024 * 1024
  t.deepEqual(await (await ask('files', { method: 'POST', body: new Uint8Array(bytes) })).json(), { bytes })
  const broken = await ask('files/broken/content')
  t.is(broken.status, 500)
  t.like(await broken.json(), { error: { type: 'server_error', message: 'the disk is full' } })
  t.is((await ask('files/file-1', { headers: {} })).status, 401)
  t.is((await ask('file')).status, 400, 'only whole names count')
})

test('an address for other machines that cannot be saved is closed again, as after a restart', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-address-'))
  const address = new ServiceAddress({ folder, services: () => [], webOrigins: [] })
  t.teardown(async () => {
    await address.close()
    await rm(folder, { recursive: true, force: true })
  })
  const { network } = await address.listen({ host: '127.0.0.1', port: 0 })
  const statusAt = async (port = 0) => (await fetch(`http://127.0.0.1:${port}/v1/models`)).status
  // Nothing can take the place of a folder.
  await rm(join(folder, '.access.json'))
  await mkdir(join(folder, '.access.json'))
  await t.throwsAsync(address.listen(undefined), { code: 'EISDIR' })
  t.is(await statusAt(network?.port), 401, 'it goes on')
  t.deepEqual((await address.open()).network, network)
})
