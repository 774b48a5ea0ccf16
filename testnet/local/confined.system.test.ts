/** What needs root still works when all nodes have given it up. */
import type { ChildProcess } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { chmodSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { commandLine } from '../../node/machine/privileged/host/process-table.ts'
import { makeCertificate } from '../../node/network/p2p/websocket/_certificate.ts'
import { confinementProblem } from '../../node/machine/privileged/monitor/support.ts'
import { REGISTRY, REGISTRY_ENV } from './_images.ts'
import { startServers } from './_servers.ts'
import { CAN_SHARE, CONSISTENCY } from './_sharing.ts'
import { NEEDS, Stage, test as staged } from './_stage.ts'
import { command } from './command.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace } from './process.ts'

const problem = await confinementProblem(tmpdir())
const it = problem === undefined ? staged : test.serial.skip
const TITLE = problem === undefined ? NEEDS : `[needs confinement: ${problem}]`
let stage: Stage
let registries: ChildProcess[] = []

/** The first provider, which the others join through, has only low ports. Its key is in a directory of root's. */
async function prepare(nodes: readonly NodePlan[], dir: string): Promise<void> {
  const { env, address } = nodes[0]!
  const secrets = join(dir, 'secrets')
  mkdirSync(secrets, { mode: 0o700 })
  const { tlsCert, tlsKey } = makeCertificate(secrets, 'localhost')
  chmodSync(tlsKey, 0o600)
  Object.assign(env, {
    SWARM_LISTEN: `/ip4/${address}/tcp/401,/ip4/127.0.0.1/tcp/443/tls/ws`,
    SWARM_ANNOUNCE: `/ip4/${address}/tcp/401,/dns/localhost/tcp/443/tls/ws`,
    SWARM_TLS_CERT: tlsCert,
    SWARM_TLS_KEY: tlsKey,
    SWARM_METRICS_PORT: '90'
  })
  registries = await startServers({ nodes }, '_registry-main.ts', REGISTRY.split(':')[1]!)
}

test.before(async () => {
  const env = () => ({ ...REGISTRY_ENV, SWARM_CONFINE: 'true', SWARM_MESH: 'wireguard' })
  if (!TITLE.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 76, env, prepare })
})
test.afterEach.always(async () => await (stage as Stage | undefined)?.cleanUp())
test.after.always(async () => {
  for (const registry of registries) registry.kill()
  await (stage as Stage | undefined)?.down()
})

async function run(flags: string[], program: string): Promise<{ stdout: string; output: string }> {
  const output = stage.output()
  const common = ['--ray', 'none', '--memory', '300MB', '-C', stage.folder(program), '-o', output]
  const { code, stdout, stderr } = await stage.swarm(
    stage.requester,
    'run',
    ...common,
    ...flags,
    '--',
    'python3',
    'main.py'
  )
  if (code !== 0) throw new Error(`exit code ${code}\n${stdout}\n${stderr}`)
  return { stdout, output }
}

async function at({ namespace }: NodePlan, ...argv: string[]): Promise<string> {
  const [file = '', ...args] = inNamespace(namespace, argv)
  return await command(file, args)
}

it(`${TITLE} low ports and TLS work, and no process of root holds a port`, async (t) => {
  const first = stage.providers[0]!
  const get = (url: string) =>
    at(
      first,
      'env',
      '-i',
      `NODE_EXTRA_CA_CERTS=${first.env['SWARM_TLS_CERT']}`,
      process.execPath,
      '-e',
      `console.log(await (await fetch('${url}')).text())`
    )
  t.regex(await get('https://localhost'), /only WebSockets/)
  t.regex(await get('http://127.0.0.1:90/livez'), /^ok/)
  for (const node of stage.testnet.nodes) {
    t.true((await stage.testnet.status(node))?.confined)
    const pids = ((await at(node, 'ss', '-Hlntup')).match(/(?<=pid=)\d+/g) ?? []).map(Number)
    const ours = pids.filter((pid) => !/wireguard-go|_registry-main/.test(commandLine(pid).join(' ')))
    t.not(ours.length, 0)
    for (const pid of ours) t.notRegex(readFileSync(`/proc/${pid}/status`, 'utf8'), /^Uid:.*\b0\b/m)
  }
})

const EXCHANGE = `
import hashlib, os, socket, time
digest = hashlib.sha256(open(os.environ['SWARM_DATA'] + '/corpus/a.bin', 'rb').read()).hexdigest()
at = os.environ['MASTER_ADDR'], int(os.environ['MASTER_PORT'])
if os.environ['NODE_RANK'] == '0':
    open('digests', 'w').write(digest + socket.create_server(at).accept()[0].recv(64, socket.MSG_WAITALL).decode())
else:
    while (other := socket.socket()).connect_ex(at):
        time.sleep(0.1)
    other.sendall(digest.encode())
    other.recv(1)
`

it(`${TITLE} two members read a streaming dataset, and talk over WireGuard`, async (t) => {
  const corpus = stage.folder('')
  const content = randomBytes(3 << 20)
  writeFileSync(join(corpus, 'a.bin'), content)
  const { output } = await run(['--nodes', '2', '--per-node', '--data', `corpus=${corpus}`], EXCHANGE)
  const [file = ''] = globSync(`${output}/*/digests`)
  t.is(readFileSync(file, 'utf8'), createHash('sha256').update(content).digest('hex').repeat(2))
  t.is(statSync(file).uid, 0)
})

it(`${TITLE} a job runs in an image, and the next one finds its volume`, async (t) => {
  const volume = ['--volume', 'notes:/mnt/notes']
  await run(
    [...volume, '--image', `${REGISTRY}/test/tools:1`],
    "open('/mnt/notes/a', 'w').write(open('/etc/greeting').read())"
  )
  t.regex((await run(volume, "print(open('/mnt/notes/a').read())")).stdout, /hello from the registry/)
  t.is((await stage.swarm(stage.requester, 'volume', 'remove', 'notes')).code, 0)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

const WEB_SERVER = `
import http.server
server = http.server.HTTPServer(('127.0.0.1', 8000), http.server.SimpleHTTPRequestHandler)
print('listening', flush=True)
server.serve_forever()
`

it(`${TITLE} a forwarded port serves root and the user of sudo, and no other user`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, WEB_SERVER)
  await stage.waitForProgram(requester, job)
  const forward = stage.start(requester, ['job', 'forward', job, '8000'], undefined, { SUDO_UID: '4001' })
  await forward.waitFor('stdout', /127\.0\.0\.1:8000 →/)
  const script = `exec 3<>/dev/tcp/127.0.0.1/8000 && printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3 && cat <&3`
  const getAs = (uid: number) => at(requester, 'setpriv', `--reuid=${uid}`, 'bash', '-c', script)
  for (const uid of [0, 4001]) t.regex(await getAs(uid), /200 OK/)
  await t.throwsAsync(getAs(4002))
  await forward.waitFor('stderr', /refused a connection from another user \(uid 4002\)/)
  await stage.swarm(requester, 'job', 'stop', job)
  await forward.ended
})

it(`${TITLE} a notification that could not be sent is refused with its job`, async (t) => {
  const program = join(stage.folder(''), 'main.py')
  chmodSync(program, 0o755)
  for (const target of ['desktop', program])
    await t.throwsAsync(run(['--notify', target], ''), { message: /a confined node cannot .* use a webhook/ })
})

it(`${TITLE} a Dockerfile is refused with the commands that build it`, async (t) => {
  const context = stage.folder('')
  writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\n')
  await t.throwsAsync(run(['--image', context], ''), { message: /a confined node cannot build .*docker save/ })
})

const withFuse = CAN_SHARE ? it : test.serial.skip
withFuse(`${TITLE.replace('needs', 'needs FUSE,')} members share a directory`, async (t) => {
  const flags = ['--nodes', '2', '--per-node']
  const { stdout, stderr } = await stage.swarm(stage.requester, ...stage.program(CONSISTENCY, flags))
  t.is(stdout.match(/consistent$/gm)?.length, 2, stderr)
})
