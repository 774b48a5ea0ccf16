/** Plants what a confined node could write or answer, and runs root's commands against canaries. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { spawn, spawnSync } from 'node:child_process'
import { createServer } from 'node:http'
import { dirname, join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { loadConfig } from '../../../core/config/index.ts'
import { DUMP_END } from '../../../core/store/dump.ts'
import { loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { recordRecipe } from '../../connection/own-recipes.ts'
import { createNodeDouble } from '../../http/_node-double.ts'
import { listenOn, socketPath } from '../../http/socket.ts'
import { importRootSettings } from '../../setup/confinement.ts'
import { makePlace, swarm } from '../_harness.ts'
import { apiClient } from '../../http/client.ts'
import { tool } from '../../../machine/privileged/host/command.ts'
import { nodeUidOf } from '../../../machine/privileged/monitor/user.ts'
import type { JobView } from '../../../jobs/job.ts'
import { configuredSocket } from '../../connection/connect.ts'
import { localAdviceFor } from '../../job-text/local-advice.ts'

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0
const test = (title: string, body: (t: ExecutionContext) => Promise<void>): void =>
  canMount ? ava.serial(title, body) : ava.serial.skip(`${title} [needs root]`, body)

const JOB = 'j-00112233445566aa'
const SECRET = 'CANARY=untouched\n'

/** A default data directory that has been confined. This process counts as its monitor until `endMonitor`. */
function confined(t: ExecutionContext, socketName?: string) {
  const { dir, workDir, env: usual } = makePlace(t)
  const dataDir = join(dir, 'swarm')
  const canaries = join(dir, 'canaries')
  const offline = { SWARM_MDNS: 'false', SWARM_PUBLIC_DHT: 'false', SWARM_MAP_PORTS: 'false' }
  const env = { ...usual, ...offline, XDG_DATA_HOME: dir, XDG_STATE_HOME: join(dir, 'state'), SWARM_DATA_DIR: dataDir }
  const write = (path: string, text: string): string => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text, { mode: 0o700 })
    return path
  }
  const plant = (name: string, value: unknown): string => write(join(dataDir, name), JSON.stringify(value))
  const secret = write(join(canaries, 'secret'), SECRET)
  const program = write(join(dir, 'bin', 'xdg-open'), `#!/bin/sh\ntouch ${canaries}/ran\n`)
  plant('config.json', { confine: true, meshPorts: '52000-52009' })
  loadOrCreateIdentity(join(dataDir, 'identity.key'))
  importRootSettings(dataDir, loadConfig({ apiSocket: socketName && join(dir, socketName) }, env))
  const run = async (line: string, more: NodeJS.ProcessEnv = {}) => {
    const ended = await swarm(line.split(' '), {
      cwd: workDir,
      env: { ...env, ...more },
      input: 'a long passphrase of this test\n'
    })
    t.deepEqual(readdirSync(canaries), ['secret'], line)
    t.is(readFileSync(secret, 'utf8'), SECRET, line)
    t.notRegex(ended.stdout + ended.stderr, /untouched/, line)
    return ended
  }
  const succeed = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await run(line)
    t.is(code, 0, `${line}: ${stderr}`)
    return stdout
  }
  const endMonitor = (): void => rmSync(join(dataDir, 'host', 'monitor-process'))
  return { dir, dataDir, env, canaries, secret, program, plant, run, succeed, endMonitor }
}

/** Answers each path with its JSON or text. */
async function serve(
  t: ExecutionContext,
  socket: string,
  answers: Record<string, unknown>,
  onRequest = (): void => {}
): Promise<void> {
  const server = createServer(({ url = '' }, response) => {
    onRequest()
    const found = answers[url.replaceAll(/^\/v1\/|\?.*/g, '')]
    response.writeHead(found === undefined ? 404 : 200).end(typeof found === 'string' ? found : JSON.stringify(found))
  })
  await listenOn(server, socket)
  t.teardown(() => void server.close())
}

test('planted settings count neither while confined nor after going back', async (t) => {
  const { dataDir, env, program, plant, run, succeed, endMonitor } = confined(t)
  await succeed('config set cpus 1')
  for (const name of ['config.json', 'last-good/config.json'])
    plant(name, { confine: false, python: program, sandbox: 'process', region: 'eu' })
  const files = ['setup.json', `dev-sync/${JOB}/session.json`, 'restoring/moving.json'].map((name) => plant(name, {}))
  const expected = { python: undefined, sandbox: 'full', cpus: 1, meshPorts: { first: 52_000 }, region: 'eu' }
  importRootSettings(dataDir, loadConfig({}, env))
  t.like(loadConfig({}, env).config, { ...expected, confine: true })
  t.regex(loadConfig({}, env).warnings.join(), /swarm config set python/)
  t.throws(() => loadConfig({}, { ...env, SWARM_CONFINE: 'false' }), { message: /config set confine false/ })
  t.regex((await run('config set confin false')).stderr, /did you mean confine/)
  t.regex((await run('config set sandbox process')).stderr, /needs the full sandbox/)
  // The node has no socket, as if it pretended to have ended.
  for (const line of ['config set confine false', 'setup --remove', 'key new', 'stop'])
    t.regex((await run(line)).stderr, new RegExp(`kill (-9 )?${process.pid}`), line)
  endMonitor()
  const leftover = spawn(tool('sleep'), ['600'], { uid: nodeUidOf(dataDir), cwd: '/' })
  t.teardown(() => void leftover.kill())
  await succeed('config set confine false')
  t.is(leftover.signalCode, 'SIGKILL')
  t.like(loadConfig({}, env).config, { ...expected, confine: false })
  t.false(readFileSync(join(dataDir, 'last-good/config.json'), 'utf8').includes(program))
  t.deepEqual(files.filter(existsSync), [])
  await succeed('config unset cpus')
  t.is(loadConfig({}, env).config.cpus, undefined)
})

test('planted links are refused by name', async (t) => {
  const { dataDir, env, secret, run, endMonitor } = confined(t)
  endMonitor()
  for (const name of [
    'node.log',
    'swarm.sock',
    'store.pid',
    'setup.json',
    '.env',
    'work',
    'store/LOG',
    'last-good/people.json'
  ]) {
    const link = join(dataDir, name)
    mkdirSync(dirname(link), { recursive: true })
    symlinkSync(secret, link)
    t.true(t.throws(() => loadConfig({}, env)).message.includes(link))
  }
  for (const line of ['start --detach', 'setup --remove --data', 'config set confine false'])
    t.regex((await run(line)).stderr, /must not contain links/, line)
})

test('a link that appears while a command runs is not followed', async (t) => {
  const { dir, dataDir, run } = confined(t)
  const key = join(dataDir, 'identity.key')
  const other = join(dir, 'other.key')
  loadOrCreateIdentity(other)
  await serve(t, socketPath(dataDir), { status: {}, settings: { settings: [] }, store: `${DUMP_END}\n` }, () => {
    rmSync(key)
    symlinkSync(other, key)
  })
  t.regex((await run('backup saved --passphrase-file -')).stderr, /there is no node/)
  t.is(readlinkSync(key), other)
  t.false(readFileSync('/proc/self/mountinfo', 'utf8').includes(dataDir))
})

test('the clients take neither a planted socket setting nor a link to another socket', async (t) => {
  const { dir, dataDir, env, plant } = confined(t)
  const socket = socketPath(dataDir)
  const other = join(dir, 'other.sock')
  plant('config.json', { apiSocket: other })
  symlinkSync(other, socket)
  await t.throwsAsync(async () => await apiClient(socket).status.$get(), { message: /is a link/ })
  const place = join(import.meta.dirname, '../../../python/swarm/_client/place.py')
  const words = ['-c', 'import runpy, sys; runpy.run_path(sys.argv[1])["socket_path"]()', place]
  t.regex(spawnSync(tool('python3'), words, { env, encoding: 'utf8' }).stderr, /is a symlink/)
})

test("the node's answers choose no program, file or page", async (t) => {
  const { dir, dataDir, env, canaries, secret, program, plant, run, succeed } = confined(t)
  const job = `$(${program})`
  const recipe = { job: JOB, command: ['true'], variables: ['LOST'], flags: {} }
  recordRecipe(dataDir, JOB, recipe)
  plant('config.json', { python: program })
  await serve(t, socketPath(dataDir), {
    status: { ...createNodeDouble().state.status, dataDir: canaries },
    settings: { settings: [{ key: 'python', value: program, source: 'flag' }] },
    store: `${DUMP_END}\n`,
    jobs: {
      jobs: [
        { job, name: 'train', phase: 'running' },
        { job: JOB, name: 'other', phase: `\n${job}` }
      ]
    },
    [`jobs/${JOB}/submission`]: recipe,
    dashboard: { url: `file://${secret}` }
  })
  t.regex((await run('doctor')).stdout, /can host jobs/)
  t.regex((await run('ssh train')).stderr, /no job 'train'/)
  t.regex(await succeed('completion jobs'), new RegExp(`^${JOB}\t.*\n$`))
  t.is((await run('dashboard', { DISPLAY: 'none', PATH: `${dirname(program)}:${process.env['PATH']}` })).code, 0)
  t.regex((await run(`job again ${JOB}`)).stderr, /not stored: LOST/)
  recipe.flags = { envFile: [secret] }
  t.regex((await run(`job again ${JOB}`)).stderr, /paths are not trusted/)

  await succeed('backup saved --passphrase-file -')
  const restored = join(dir, 'restored')
  await succeed(`restore saved --passphrase-file - --data-dir ${restored}`)
  t.true(existsSync(join(restored, 'host', 'settings.json')), 'it is distrusted before its first start')
  t.like(loadConfig({ dataDir: restored }, env).config, { confine: true, python: undefined })
  t.false(existsSync(join(restored, 'secret')))
  plant('restoring/moving.json', ['../canaries'])
  t.regex((await run('restore saved --passphrase-file -')).stderr, /already has a confined node/)
})

test("a confined node's socket needs its data directory", async (t) => {
  const { dir, dataDir, env } = confined(t, 'api.sock')
  for (const apiSocket of [join(dir, 'api.sock'), socketPath(dataDir)]) {
    t.true(loadConfig({ apiSocket }, env).config.confine)
    t.throws(() => loadConfig({ apiSocket, dataDir: join(dir, 'other') }, env), { message: /with --data-dir/ })
  }
})

test('the node names no ssh host, and no directory for advice', async (t) => {
  const { dataDir, canaries, succeed } = confined(t)
  const socket = configuredSocket({ dataDir, apiSocket: undefined })
  await serve(t, socket, {
    [`jobs/${JOB}`]: { name: 'git.example', members: [] },
    [`jobs/${JOB}/submission`]: { command: [], variables: [], flags: { workingDir: canaries } }
  })
  t.notRegex(await succeed(`ssh-config ${JOB}`), / git\.example\s/)
  await t.throwsAsync(localAdviceFor(apiClient(socket), { job: JOB } as JobView), { message: /paths are not trusted/ })
})

test('removal uninstalls no planted package, follows no link and leaves no planted setting', async (t) => {
  const { dataDir, canaries, program, plant, succeed, endMonitor } = confined(t)
  endMonitor()
  plant('setup.json', { packages: ['swarm-canary-of-a-test'] })
  plant('config.json', { python: program, unknown: true })
  for (const name of ['work/0123456789', 'work/removed', 'jobs/link', 'environments/layers/link']) {
    mkdirSync(dirname(join(dataDir, name)), { recursive: true })
    symlinkSync(canaries, join(dataDir, name))
  }
  t.notRegex(await succeed('setup --remove --data --json'), /swarm-canary/)
  t.false(existsSync(dataDir))
})
