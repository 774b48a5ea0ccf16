/** A service on the deputy, from its submission to the deputy's removal. Each test continues the one before it. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { type TestHub, testHub } from '../../node/files/models/_hub.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import { type ExecResult, run, type Variables } from '../rootless/command.ts'
import { DeputyLab } from './_lab.ts'

const TIMEOUT_MS = 300_000
const TOKEN = 'planted-hub-token'
/** The host's clock is hours away from this zone, and at other minutes. */
const SHELL = { TZ: 'Asia/Kathmandu', HF_TOKEN: TOKEN }
const SERVER = `import http.server
print('serving', open('/data/words/words.txt').read(), open('/data/model/config.json').read(), flush=True)
http.server.test(http.server.SimpleHTTPRequestHandler, port=8000)
`
const SERVICE = `name: chat
port: 8000
health: /
job:
  command: [python3, server.py]
  data: { words: ../words.txt, model: 'hf:lab/closed' }
  cpus: 0.1
  memory: 700MB
`

let lab: DeputyLab
let hub: TestHub

ava.before(async (t) => {
  if (!canRun) return
  t.timeout(TIMEOUT_MS)
  const commit = 'a'.repeat(40)
  hub = await testHub({
    'lab/open': { commit, files: { 'open-Q4_K_M.gguf': Buffer.from('GGUF') } },
    'lab/closed': { commit, files: { 'config.json': Buffer.from('{}') }, isGated: true, token: TOKEN }
  })
  const host = { SWARM_DATA_HOSTS: new URL(hub.url).host }
  lab = new DeputyLab()
  await lab.up({ env: (name): Variables => ({ SWARM_MODEL_HUB: hub.url, ...(name === 'host' && host) }) })
  await lab.laptop.ok('deputy', 'use', 'host', '--logins')
  await lab.laptop.write({ 'server.py': SERVER, 'chat.yaml': SERVICE, '../words.txt': 'first-words' })
})
ava.after.always(async () => {
  await (lab as DeputyLab | undefined)?.down()
  if (canRun) hub.close()
})

async function serve(args: string[], env: Variables = {}): Promise<ExecResult> {
  return await run(lab.laptop.command(['swarm', 'serve', ...args], { ...SHELL, ...env }))
}

async function onDeputy(...args: string[]): Promise<string> {
  return await lab.laptop.ok('--on', '@deputy', 'serve', ...args)
}

async function show(name: string): Promise<ServiceView> {
  return JSON.parse(await onDeputy('show', name, '--json')) as ServiceView
}

function deputyHas(pattern: string, text: string): boolean {
  const files = lab.deputyFolders().flatMap((folder) => globSync(join(folder, 'home', pattern)))
  return files.some((file) => readFileSync(file, 'utf8').includes(text))
}

test(`${NEEDS} a service that excludes the host sends it nothing`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const { code, stderr } = await serve(['--on', '@deputy', '--yes', '--only=gpu', '--', 'python3', 'server.py'])
  t.is(code, 2, stderr)
  t.regex(stderr, /does not allow host/)
  t.false(deputyHas('node-remote/cache/*', 'http.server'))
})

test(`${NEEDS} a service file runs on the deputy, and is updated there`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const started = await serve(['chat.yaml', '--on', '@deputy', '--yes'])
  t.is(started.code, 0, started.stderr)
  t.regex(await lab.laptop.ok('serve', 'logs', 'chat', '--on', '@deputy'), /serving first-words/)
  t.regex(await lab.laptop.ok('ps'), /chat +host +ready/)
  await lab.laptop.write({ '../words.txt': 'second-words' })
  const updated = await serve(['--yes', '--replace', 'chat.yaml'], { SWARM_ON: '@deputy' })
  t.is(updated.code, 0, updated.stderr)
  t.regex(await onDeputy('logs', 'chat'), /serving second-words/)
})

test(`${NEEDS} it survives the host's restart at zero replicas, with its login and uploads`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await onDeputy('scale', 'chat', '0')
  await lab.until('no replica', async () => (await show('chat')).replicas.length === 0)
  await lab.kill(lab.host)
  await lab.start(lab.host)
  await lab.until('a busy deputy', async () => (await lab.deputies())[0]?.state === 'busy')
  await lab.until('the host', async () => (await serve(['scale', 'chat', '1', '--on', '@deputy'])).code === 0)
  await lab.until('a replica', async () => (await show('chat')).state === 'ready')
  t.regex(await onDeputy('logs', 'chat'), /serving second-words \{\}/)
  t.true(deputyHas('node/hub-tokens.json', TOKEN))
})

test(`${NEEDS} stopping it frees its login and uploads`, async (t) => {
  t.timeout(TIMEOUT_MS)
  t.true(deputyHas('node-remote/cache/*', 'second-words'))
  await onDeputy('stop', 'chat')
  await lab.until('no login', () => !deputyHas('node/hub-tokens.json', TOKEN))
  await lab.until('no upload', async () => (await lab.laptop.ok('ps')) && !deputyHas('node-remote/cache/*', '-words'))
})

test(`${NEEDS} a model goes there with its engine, and --warm has the user's time zone`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const flags = ['--on=@deputy', '--yes', '--detach', '--replicas=0..1', '--warm=9-10']
  const { code, stderr } = await serve(['hf:lab/open', ...flags])
  t.is(code, 0, stderr)
  const { warm, command } = await show('open')
  t.log(stderr, command)
  const time = new Date(warm?.untilAt ?? 0).toLocaleTimeString('en-GB', { timeZone: SHELL.TZ })
  t.is(time, warm?.isOpen ? '10:00:00' : '09:00:00')
  t.true(deputyHas('node-remote/cache/*', readFileSync('node/app/cli/serve/engine/llama_server.py', 'utf8')))
  await onDeputy('stop', 'open')
})

test(`${NEEDS} removing the deputy stops its service's replicas`, async (t) => {
  t.timeout(TIMEOUT_MS)
  const started = await serve(['--on', '@deputy', '--yes', 'chat.yaml'])
  t.is(started.code, 0, started.stderr)
  const leases = async (): Promise<number> =>
    (await lab.machine('gpu').json<{ leases: unknown[] }>('provider')).leases.length
  t.not(await leases(), 0)
  await lab.laptop.ok('deputy', 'remove', '--yes')
  await lab.until('a free provider', async () => (await leases()) === 0, 60_000)
})
