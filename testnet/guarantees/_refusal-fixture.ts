/** A real node on loopback with one of everything, so that a refused change has something to damage. */
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { type Ended, makePlace, start, swarm } from '../../node/app/cli/_harness.ts'
import { socketPath } from '../../node/app/http/socket.ts'
import { unixFetch } from '../../node/app/http/unix-fetch.ts'
import { encodeFriendInvitation } from '../../node/jobs/people/friend-text.ts'
import { createIdentity, loadOrCreateIdentity } from '../../node/network/p2p/identity.ts'

/** The machine of the friend anna. The friend mallory is banned. */
export const PEER: string = createIdentity(new Uint8Array(32).fill(1)).peer
const BANNED_PEER = createIdentity(new Uint8Array(32).fill(2)).peer
/** From a friend in another network. */
export const INVITATION: string = encodeFriendInvitation({
  network: 'elsewhere',
  peer: PEER,
  addrs: [],
  key: 'A'.repeat(16)
})

// Placeholders in rows, for what is known only once the node runs.
export const WORK = '<work>'
export const ENDED_JOB = '<job>'
export const UPLOAD = '<upload>'
/** A port on loopback at which the test answers every request with 404. */
export const HELD_PORT = '<port>'

const FILES = {
  'corpus/rows.txt': '1\n',
  'study.yaml':
    'name: sweep\njob: {command: "true"}\nspace: {x: {type: float, min: 0, max: 1}}\nmetric: loss\ntrials: 1\nsearcher: random\n',
  'steps.yaml': 'name: flow\noutput: flow\nonly: anna\nsteps:\n  first: {command: "true"}\n',
  'refused-steps.yaml': 'steps:\n  first: {command: "true"}\n  second: {command: "true", only: nobody}\n'
}

export interface Fixture {
  /** Holds the home, the data directory and the working directory. */
  dir: string
  dataDir: string
  /** Both fill in the placeholders. */
  command: (line: string) => Promise<Ended>
  request: (method: string, path: string, body?: unknown) => Promise<Response>
}

export async function startFixture(t: { teardown: (step: () => void | Promise<void>) => void }): Promise<Fixture> {
  const { dir, dataDir, workDir, env } = makePlace(t)
  writeInputs(dataDir, workDir)
  const held = createServer((_, response) => response.writeHead(404).end()).listen(0, '127.0.0.1')
  t.teardown(() => void held.close())
  await once(held, 'listening')
  const values = new Map([
    [WORK, workDir],
    [HELD_PORT, String((held.address() as AddressInfo).port)]
  ])
  const filled = (text: string): string => text.replaceAll(/<\w+>/g, (name) => values.get(name) ?? name)
  const offline = { SWARM_MDNS: 'false', SWARM_MAP_PORTS: 'false', SWARM_PUBLIC_DHT: 'false' }
  const at = { cwd: workDir, env: { ...env, ...offline, SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0' } }
  const node = start(['start'], at)
  t.teardown(async () => {
    node.kill('SIGTERM')
    await node.ended
  })
  await node.printed('stderr', /running; Ctrl\+C stops it/)
  const send = unixFetch(socketPath(dataDir))
  const fixture: Fixture = {
    dir,
    dataDir,
    command: async (line) => await swarm(filled(line).trim().split(' '), at),
    async request(method, path, body) {
      // A port that stands alone is a number.
      const json = body === undefined ? null : filled(JSON.stringify(body).replaceAll(`"${HELD_PORT}"`, HELD_PORT))
      return await send(`http://localhost${filled(path)}`, { method, body: json })
    }
  }
  for (const [name, value] of await populate(fixture)) values.set(name, value)
  return fixture
}

function writeInputs(dataDir: string, workDir: string): void {
  mkdirSync(join(workDir, 'corpus'))
  for (const [path, text] of Object.entries(FILES)) writeFileSync(join(workDir, path), text)
  // A node accepts the other files only beside a key.
  loadOrCreateIdentity(join(dataDir, 'identity.key'))
  const config = { network: 'refusals', offer: false, price: '36USD', monthlyLimit: '50USD' }
  writeFileSync(join(dataDir, 'config.json'), JSON.stringify(config))
  const friend = (name: string, peer: string): object => ({ name, machines: [{ peer, addrs: [] }], sinceAt: 1 })
  const people = {
    friends: [friend('anna', PEER), friend('mallory', BANNED_PEER)],
    bans: [{ name: 'mallory', peers: [BANNED_PEER], sinceAt: 1 }],
    invitations: []
  }
  writeFileSync(join(dataDir, 'people.json'), JSON.stringify(people))
}

/** Leaves the workloads at rest, so that nothing changes by itself. Returns the values of more placeholders. */
async function populate({ command, request }: Fixture): Promise<Array<[string, string]>> {
  const run = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await command(line)
    if (code !== 0) throw new Error(`swarm ${line}: ${stderr}`)
    return stdout.trim()
  }
  const ask = async <T>(method: string, path: string, body?: unknown): Promise<T> => {
    const response = await request(method, path, body)
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`)
    return (await response.json()) as T
  }
  const job = await run('run --detach --output job -- true')
  await run('map --detach --name each --output each a b -- echo {}')
  await run('tune study.yaml --detach --output sweep')
  await run('run --detach steps.yaml')
  await run('serve --detach --name web -- true')
  await ask('PATCH', '/v1/services/web', { replicas: 0 })
  await run('cancel --all')
  await ask('POST', '/v1/data', { name: 'corpus', path: `${WORK}/corpus` })
  await ask('POST', '/v1/people/projects', { name: 'ci', unitMs: 1, endsAt: Date.now() + 3_600_000 })
  await ask('POST', '/v1/sharing/keys', { name: 'anna' })
  await ask('PUT', '/v1/sharing/network', { host: '127.0.0.1', port: 0 })
  const { upload } = await ask<{ upload: string }>('POST', '/v1/uploads')
  const { jobs } = await ask<{ jobs: Array<{ job: string }> }>('GET', '/v1/jobs')
  for (const each of jobs) await ask('GET', `/v1/jobs/${each.job}/wait?until=ended`)
  return [
    [ENDED_JOB, job],
    [UPLOAD, upload]
  ]
}
