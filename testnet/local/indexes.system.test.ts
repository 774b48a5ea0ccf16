/** A requirements file chooses a package index, which the provider's owner has to allow. The index is one of this test. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import test from 'ava'
import { digestOfFile } from '../../node/core/disk/file-bytes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { inNamespace } from './process.ts'
import { makeIndex } from './_wheels.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-indexes-'))
/** The index is on the loopback of the provider, which has a network namespace of its own. */
const PORT = '8099'
const address = `http://127.0.0.1:${PORT}/simple`
let stage: Stage
let server: ChildProcess | undefined

test.before(async () => {
  if (NEEDS.includes(':')) return
  const site = join(folder, 'site')
  makeIndex(site, [{ name: 'tiny_dep', version: '3.0+cu130', text: 'value = "of the index"\n' }])
  const [wheel = ''] = readdirSync(site)
  mkdirSync(join(site, 'simple', 'tiny-dep'), { recursive: true })
  const link = `<a href="/${wheel}#sha256=${await digestOfFile(join(site, wheel))}">${wheel}</a>`
  writeFileSync(join(site, 'simple', 'tiny-dep', 'index.html'), `<!DOCTYPE html><html><body>${link}</body></html>`)
  const own = makeIndex(join(folder, 'own'), [{ name: 'tiny_dep', version: '1.2', text: 'value = "of the owner"\n' }])
  const env = { ...own, SWARM_ENVIRONMENTS_DIR: join(folder, 'environments'), SWARM_PACKAGE_INDEXES: address }
  stage = await Stage.up({ providers: 1, requesters: 1, seed: 43, env: () => env })
  const serve = ['python3', '-I', '-u', '-m', 'http.server', PORT, '--bind', '127.0.0.1', '--directory', site]
  const [file = '', ...args] = inNamespace(stage.providers[0]?.namespace ?? '', serve)
  server = spawn(file, args, { stdio: ['ignore', 'pipe', 'ignore'] })
  // It says so when it listens.
  await once(server.stdout as Readable, 'data')
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await stopServer()
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

async function stopServer(): Promise<void> {
  if (server === undefined || server.exitCode !== null || server.signalCode !== null) return
  const ended = once(server, 'exit')
  server.kill()
  await ended
}

async function run(requirements: string) {
  const file = join(folder, 'requirements.txt')
  writeFileSync(file, requirements)
  const program = stage.program(
    'import tiny_dep\nprint("value", tiny_dep.value)\n',
    ['--requirements', file, '--json'],
    { ray: true }
  )
  const ended = await stage.swarm(stage.requester, ...program)
  const { view } = JSON.parse(ended.stdout || '{}') as { view?: { output: string } }
  return { ...ended, log: () => readFileSync(join(view?.output ?? '', 'log.txt'), 'utf8') }
}

it(`${NEEDS} packages come from the index that the requirements name, if the provider allows it`, async (t) => {
  const chosen = await run(`--index-url ${address}\ntiny_dep\n`)
  t.is(chosen.code, 0, chosen.stderr)
  t.regex(chosen.log(), /^value of the index$/m)
  const own = await run('tiny_dep\n')
  t.is(own.code, 0, own.stderr)
  t.regex(own.log(), /^value of the owner$/m, 'other jobs still use the index of the owner')
  // It runs on the provider's host, where nothing of the job may be left.
  await stopServer()
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} a provider refuses another index before anything is leased, and names it`, async (t) => {
  const { code, stderr } = await run('--index-url http://127.0.0.1:9/simple\ntiny_dep\n')
  t.is(code, 121, stderr)
  t.regex(
    stderr,
    /1 × environment: .*needs index http:\/\/127\.0\.0\.1:9\/simple, has http:\/\/127\.0\.0\.1:8099\/simple/
  )
})

it(`${NEEDS} a setup script installs from the owner's index, and is reused until the upload changes`, async (t) => {
  const dir = stage.folder('import tiny_dep\nprint(tiny_dep.value, open("made").read())\n')
  const setup = 'uv pip install tiny_dep\ncat /proc/sys/kernel/random/uuid > made'
  const printed = async (): Promise<string> => {
    const flags = ['--ray', 'none', '--memory', '500MB', '-C', dir, '-o', stage.output(), '--setup', setup]
    const { stdout, stderr } = await stage.swarm(stage.requester, 'run', '--quiet', ...flags, '--', 'python', 'main.py')
    t.regex(stdout, /^of the owner [\w-]{36}\s*$/, stderr)
    return stdout
  }
  const first = await printed()
  t.is(await printed(), first)
  writeFileSync(join(dir, 'new'), '')
  t.not(await printed(), first)
})
