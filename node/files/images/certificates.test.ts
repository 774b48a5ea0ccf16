import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import test from 'ava'
import { scratch, writeSet } from '../data/_sets.ts'
import { Images } from './images.ts'

test('a registry with a certificate of its own is trusted if docker trusts it', async (t) => {
  const dir = await scratch(t)
  const key = join(dir, 'key')
  const cert = join(dir, 'cert')
  const subject = ['-subj', '/CN=registry', '-addext', 'subjectAltName=IP:127.0.0.1']
  const made = ['req', '-x509', '-nodes', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-days', '2']
  execFileSync('openssl', [...made, ...subject, '-keyout', key, '-out', cert], { stdio: 'ignore' })
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (_, response) =>
    response.writeHead(404).end()
  ).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => server.close().closeAllConnections())
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const HOME = await scratch(t)
  const images = new Images({ dir: join(HOME, 'node'), env: { HOME }, registries: [`https://${host}`] })
  t.teardown(() => images.close())
  const said = async (): Promise<string> =>
    (await t.throwsAsync(async () => await images.resolve(`${host}/x`)))?.message ?? ''
  const advice =
    /its TLS certificate is not signed by a trusted CA.* into \/etc\/docker\/certs\.d\/127\.0\.0\.1:\d+\/ca\.crt/
  t.regex(await said(), advice)
  await writeSet(HOME, { [`.docker/certs.d/${host}/ca.crt`]: readFileSync(cert) })
  t.regex(await said(), /does not exist: .* has no such image/)
})
