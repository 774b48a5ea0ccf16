import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { unixFetch } from '../../http/unix-fetch.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, swarm } from '../_harness.ts'

const TYPESCRIPT_CLIENT = `
const { connect } = await import(${JSON.stringify(new URL('../../client/index.ts', import.meta.url).href)})
await (await connect({ start: false })).run({ command: ['true'], data: { d: 'set' } })
`
const PYTHON_CLIENT = `
import sys
sys.path.insert(0, ${JSON.stringify(fileURLToPath(new URL('../../../python', import.meta.url)))})
from swarm._client.submission import submit
submit(["true"], {"data": {"d": "set"}})
`

test('`swarm providers` starts a node, which keeps secrets, refuses wrong values, and can be removed whole', async (t) => {
  const { dir, dataDir, workDir, env: usual } = makePlace(t)
  const env = {
    ...usual,
    SWARM_MDNS: 'false',
    SWARM_PUBLIC_DHT: 'false',
    SWARM_MAP_PORTS: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  const run = async (...args: string[]) => await swarm(args, { cwd: workDir, env })
  t.like(JSON.parse((await run('providers', '--json')).stdout), { providers: [] })
  try {
    const send = async (method: string, path: string, body?: object): Promise<Response> =>
      await unixFetch(socketPath(dataDir))(`http://localhost/v1/${path}`, {
        method,
        ...(body && { body: JSON.stringify(body) })
      })
    const before = await (await send('GET', 'provider')).text()
    for (const wrong of [{ save: true, name: 'other', maxTermMs: 1 }, { region: '\r\nx: y' }])
      t.is((await send('PATCH', 'provider', wrong)).status, 400)
    t.deepEqual(JSON.parse(await (await send('GET', 'provider')).text()).settings, JSON.parse(before).settings)

    for (const name of ['.ssh', 'set']) mkdirSync(join(workDir, name))
    for (const name of ['.ssh/id_ed25519', 'set/.netrc', 'set/a.csv']) writeFileSync(join(workDir, name), 'x')
    const { stdout, stderr } = await run('run', '--detach', '--data', 'd=set', '--', 'true')
    const clients = await Promise.all([
      promisify(execFile)(process.execPath, ['--input-type=module', '-e', TYPESCRIPT_CLIENT], { cwd: workDir, env }),
      promisify(execFile)('python3', ['-B', '-c', PYTHON_CLIENT], { cwd: workDir, env })
    ])
    for (const said of [stderr, ...clients.map((client) => client.stderr)])
      t.regex(said, /left out \.ssh\/id_ed25519: [^]*left out of the dataset d .*: \.netrc: /)
    t.is((await run('job', 'show', `\u202a${stdout.trim()}\u202c\r`)).code, 0)
  } finally {
    await run('stop')
  }
  // The copies of Swarm's files that other tests share have to stay.
  const apart = { ...env, XDG_STATE_HOME: join(dir, 'state') }
  t.is((await swarm(['setup', '--remove', '--data'], { cwd: workDir, env: apart })).code, 0)
  t.false(existsSync(dataDir))
})

test("commands leave a directory with the user's files as it is", async (t) => {
  const { dataDir, workDir, env } = makePlace(t)
  const offline = { SWARM_MDNS: 'false', SWARM_PUBLIC_DHT: 'false', SWARM_MAP_PORTS: 'false' }
  mkdirSync(join(dataDir, 'storage', 'thesis'), { recursive: true })
  for (const args of [['key', 'new'], ['start', '--detach'], ['providers']]) {
    const { code, stderr } = await swarm(args, { cwd: workDir, env: { ...env, ...offline } })
    t.not(code, 0)
    t.regex(stderr, /already has storage/)
  }
  t.deepEqual(readdirSync(dataDir, { recursive: true }), ['storage', 'storage/thesis'])
})
