import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { loadConfig } from '../../core/config/index.ts'
import { ownerInputs } from './owner-inputs.ts'

function setUp(t: ExecutionContext) {
  const home = mkdtempSync(join(tmpdir(), 'swarm-owner-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const file = (name: string): string => {
    mkdirSync(dirname(join(home, name)), { recursive: true })
    writeFileSync(join(home, name), '')
    return join(home, name)
  }
  const inputs = async (flags: object, env: NodeJS.ProcessEnv = {}) => {
    const { config } = loadConfig({ dataDir: join(home, 'data'), offer: false, ...flags }, { HOME: home })
    return await ownerInputs(config, { HOME: home, ...env })
  }
  return { home, file, inputs }
}

test("the node sees pip's settings and certificates, and no logins", async (t) => {
  const { home, file, inputs } = setUp(t)
  const shown = ['tell', 'ca.pem', '.config/pip/pip.conf', '.docker/certs.d/registry.test/ca.crt'].map(file)
  for (const name of ['.docker/config.json', '.docker/certs.d/registry.test/client.key', '.aws/credentials']) file(name)
  const { readOnly } = await inputs({ notify: shown[0] }, { SSL_CERT_FILE: shown[1] })
  t.deepEqual(readOnly.filter((path) => path.startsWith(home)).sort(), shown.sort())
})

test('root copies no file that the node can replace with a link', async (t) => {
  const { home, file, inputs } = setUp(t)
  const tlsCert = file('cert.pem')
  const planted = join(home, 'data/key.pem')
  const indirect = join(home, 'key.pem')
  mkdirSync(dirname(planted))
  symlinkSync(file('canary'), planted)
  symlinkSync(planted, indirect)
  for (const tlsKey of [planted, indirect])
    t.deepEqual((await inputs({ listen: '/ip4/127.0.0.1/tcp/443/tls/ws', tlsCert, tlsKey })).copied, [tlsCert])
})
