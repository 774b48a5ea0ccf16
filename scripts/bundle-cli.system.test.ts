import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { makeClone } from '../node/app/cli/_clone.ts'
import { ROOT } from './root.ts'

/** Lists the modules that a command has loaded, Node's own too. */
const SPY = `const urls = []
require('node:module').registerHooks({ load: (url, context, next) => (urls.push(url), next(url, context)) })
process.on('exit', () => require('node:fs').writeFileSync(process.env.LOADED, [...urls, ...process.moduleLoadList].join('\\n')))`

test('commands of a clone run from the bundle that a start has made, and an edit takes effect at once', async (t) => {
  const home = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-cli-')))
  const root = join(home, 'clone')
  makeClone(root)
  cpSync(join(ROOT, 'scripts'), join(root, 'scripts'), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules', 'esbuild'), join(root, 'node_modules', 'esbuild'))
  writeFileSync(join(home, 'spy.cjs'), SPY)
  const env = {
    PATH: process.env['PATH'] ?? '',
    HOME: home,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_DATA_DIR: join(home, 'node')
  }
  const swarm = async (args: string[], more = {}) =>
    await execa(join(root, 'scripts', 'swarm'), args, { env: { ...env, ...more }, extendEnv: false, timeout: 150_000 })
  const watched = async (...args: string[]) => {
    const LOADED = join(home, 'loaded.txt')
    const { stdout } = await swarm(args, { NODE_OPTIONS: `--require ${join(home, 'spy.cjs')}`, LOADED })
    const loaded = readFileSync(LOADED, 'utf8')
    return { stdout, loaded, files: loaded.split('\n').filter((url) => url.startsWith('file:')).length }
  }
  t.teardown(async () => {
    await swarm(['stop', '--force']).catch(() => {})
    rmSync(home, { recursive: true, force: true })
  })

  const fromSources = await watched('--help')
  await swarm(['start', '--detach'])
  const bundled = await watched('--help')
  t.is(bundled.stdout, fromSources.stdout)
  t.true(bundled.files < 15 && fromSources.files > 50, `${bundled.files} and ${fromSources.files} files`)
  const status = await watched('status')
  t.true(status.files < 30, status.loaded)
  t.notRegex(status.loaded, /undici/)

  const help = join(root, 'node', 'app', 'cli', 'short-help.ts')
  writeFileSync(help, readFileSync(help, 'utf8').replace('Run jobs:', 'Fresh jobs:'))
  t.regex((await swarm(['--help'])).stdout, /Fresh jobs:/)

  await execa(process.execPath, [join(root, 'scripts', 'bundle-cli.ts')])
  const rebuilt = await watched('--help')
  t.regex(rebuilt.stdout, /Fresh jobs:/)
  t.is(rebuilt.files, bundled.files)
})
