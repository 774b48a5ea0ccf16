/**
 * Tests the npm package like a user: packs it, installs it without install scripts, and uses it from an empty folder.
 * The test has its own npm prefix, home folder and data folder, so it changes nothing else on this machine.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  globSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { findEnvironment } from '../node/lease/environment/environment.ts'
import { unavailableReason } from '../node/lease/runtime/_cluster.ts'
import { ROOT } from './root.ts'

/** Size limit in bytes. It excludes the package of Node, which has 189 MB. */
const MAX_SIZE_WITHOUT_NODE = 100e6

const testFolder = mkdtempSync(join(tmpdir(), 'swarm-package-'))
const empty = join(testFolder, 'empty')
const prefix = join(testFolder, 'prefix')
const installed = join(prefix, 'lib', 'node_modules', 'swarm')
mkdirSync(empty)

const environment = await findEnvironment()
const missing = await unavailableReason()
const missingNeeds = missing === '' ? '' : ` [needs ${missing}]`

/** The PATH does not contain this repository, so that the package cannot use its files. */
const env: NodeJS.ProcessEnv = {
  HOME: testFolder,
  PATH: `${join(prefix, 'bin')}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
  SWARM_DATA_DIR: join(testFolder, 'data'),
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false'
}

const { version, optionalDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  version: string
  optionalDependencies: Record<string, string>
}

function npm(cwd: string, ...args: string[]): void {
  const settings = { npm_config_prefix: prefix, npm_config_audit: 'false', npm_config_fund: 'false' }
  // Leave out the settings of the npm that runs the tests.
  const own = Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))
  const options = { cwd, env: { ...Object.fromEntries(own), ...settings } }
  execFileSync('npm', [...args, '--prefer-offline'], { ...options, stdio: ['ignore', 'ignore', 'pipe'] })
}

/** Whether npm can reach its registry. The only thing that it downloads for the package is Node. */
function canFetchNode(): boolean {
  const name = `node-${process.platform}-${process.arch}`
  try {
    npm(empty, 'view', `${name}@${optionalDependencies[name]}`, 'version', '--fetch-retries=0')
    return true
  } catch {
    return false
  }
}

const online = canFetchNode()
const withPackage = online ? test : test.skip
const offline = online ? '' : ' [needs npm to reach its registry]'

/** Runs an installed command in the empty folder. */
function run(
  command: 'swarm' | 'swarm-testnet',
  ...args: string[]
): { status: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(command, args, { cwd: empty, env, encoding: 'utf8' })
  return { status, out: stdout, err: stderr }
}

/** Size of a folder on the disk without the package of Node, like `du`. */
function sizeOf(folder: string): number {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => !/(^|\/)node-linux-/.test(name))
    .reduce((sum, name) => sum + lstatSync(join(folder, name)).blocks * 512, 0)
}

/**
 * Copies this checkout with its uncommitted changes. Packing writes `dist/` and deletes files of `node_modules`, which
 * other tests read meanwhile.
 */
function copyCheckout(): string {
  const copy = join(testFolder, 'checkout')
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', stdio: 'pipe' })
  git('clone', '--shared', '--no-checkout', ROOT, copy)
  for (const file of git('ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0'))
    if (file !== '' && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), join(copy, file))
  const from = join(ROOT, 'node_modules')
  const to = join(copy, 'node_modules')
  const packages = readdirSync(from).filter((name) => name !== '.cache')
  mkdirSync(to)
  // Hard links need the same file system.
  execFileSync('sh', ['-c', 'cp -al "$@" 2> /dev/null || cp -a "$@"', 'sh', ...packages, to], { cwd: from })
  return copy
}

test.before(() => {
  if (!online) return
  npm(copyCheckout(), 'pack', '--ignore-scripts=false', '--pack-destination', testFolder)
  npm(empty, 'install', '--global', '--ignore-scripts', join(testFolder, `swarm-${version}.tgz`))
})

test.after.always(() => {
  if (online && missing === '') run('swarm', 'stop', '--force')
  rmSync(testFolder, { recursive: true, force: true })
})

withPackage(
  `the package contains the program, examples and scenarios, but no tests or benches, and has at most 100 MB without Node${offline}`,
  (t) => {
    const files = (pattern: string, cwd = join(installed, 'dist')): string[] => globSync(pattern, { cwd }).sort()
    t.deepEqual(readdirSync(installed).sort(), [
      'CHANGELOG.md',
      'LICENSE',
      'README.md',
      'dist',
      'node_modules',
      'package.json',
      'scripts'
    ])
    for (const pattern of [
      'testnet/scenarios/**/*.{yaml,ts,csv,jsonl,txt}',
      'testnet/examples/*/*.{py,yaml,txt,md}',
      'node/**/*.py',
      'node/python/_swarm_bin/*',
      '{node,testnet}/**/*.schema.json'
    ]) {
      const wanted = files(pattern, ROOT)
      t.true(wanted.length > 0, pattern)
      t.deepEqual(files(pattern), wanted)
    }
    t.deepEqual(
      files('bundle/page/*'),
      ['icon.svg', 'index.html', 'page.js', 'style.css'].map((name) => `bundle/page/${name}`)
    )
    t.deepEqual(files('**/{*.test.*,_*.js,_*.ts,bench}'), [])
    t.deepEqual(
      files('**/*.ts').filter((file) => !file.startsWith('testnet/scenarios/modules/')),
      [...files('node/app/client/*.d.ts'), 'protocol/errors.d.ts']
    )
    t.true(sizeOf(installed) <= MAX_SIZE_WITHOUT_NODE, `${sizeOf(installed)} bytes`)
  }
)

withPackage(
  `direct connections have their native module, for this system and the others that Swarm runs on${offline}`,
  (t) => {
    const program =
      "const { createRequire } = require('node:module'); new (createRequire(process.argv[1])('udx-native'))()"
    const { status, stderr } = spawnSync(process.execPath, ['-e', program, join(installed, 'package.json')])
    t.is(status, 0, String(stderr))
    const systems = readdirSync(join(installed, 'node_modules', 'udx-native', 'prebuilds'))
    t.deepEqual(systems.sort(), ['darwin-arm64', 'darwin-x64', 'linux-arm64', 'linux-x64'])
  }
)

withPackage(`--version names the commit, and doctor suggests commands that exist in the package${offline}`, (t) => {
  const commit = execFileSync('git', ['rev-parse', '--short=12', 'HEAD'], { cwd: ROOT, encoding: 'utf8' }).trim()
  t.regex(run('swarm', '--version').out, new RegExp(`^${version} \\(${commit}(, changed)?\\)\\n$`))
  const { status, out } = run('swarm', 'doctor', '--json')
  t.is(status, 0)
  const { checks } = JSON.parse(out) as { checks: Array<{ id: string; findings: Array<{ fix: string }> }> }
  t.is(checks.find(({ id }) => id === 'python-environment')?.findings[0]?.fix, 'swarm setup')
})

withPackage(`a scenario with modules in TypeScript runs from an empty folder${offline}`, (t) => {
  const scenario = 'testnet/scenarios/own-modules.yaml'
  const { status, err } = run('swarm-testnet', 'sim', 'run', scenario, '--seeds', '1', '--set', 'phases.measure=10m')
  t.is(status, 0, err)
  t.true(readdirSync(join(empty, 'out', 'own-modules')).includes('report.html'))
})

/** The programs in TypeScript on a page of the manual. Later ones go on with what the first has. */
function programsOf(page: string): string[] {
  return [...readFileSync(join(ROOT, page), 'utf8').matchAll(/```ts\n([^]*?)```/g)].map(([, text = '']) => text)
}

/** Compiles a user's programs with all checks, and runs the first one beside a `train.py`. */
function runProgram([text = '', ...others]: string[]): { status: number | null; out: string; err: string } {
  const folder = join(testFolder, 'program')
  mkdirSync(join(folder, 'node_modules', '@types'), { recursive: true })
  symlinkSync(installed, join(folder, 'node_modules', 'swarm'))
  for (const types of ['@types/node', 'undici-types'])
    symlinkSync(join(ROOT, 'node_modules', types), join(folder, 'node_modules', types))
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}')
  writeFileSync(join(folder, '.gitignore'), 'node_modules')
  writeFileSync(join(folder, 'main.ts'), text)
  writeFileSync(join(folder, 'all.ts'), [text, ...others].join('\n'))
  writeFileSync(join(folder, 'train.py'), 'print("from typescript"); open("left.txt", "w").write("left")')
  const compiler = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc')
  const words = [compiler, '--strict', '--skipLibCheck', 'false', '--module', 'nodenext', '--types', 'node']
  const compiled = spawnSync(process.execPath, [...words, 'main.ts', 'all.ts'], { cwd: folder, env, encoding: 'utf8' })
  if (compiled.status !== 0) return { status: compiled.status, out: '', err: compiled.stdout }
  const { status, stdout, stderr } = spawnSync(process.execPath, ['main.js'], { cwd: folder, env, encoding: 'utf8' })
  return { status, out: stdout, err: stderr }
}

const ready = missing === '' ? withPackage : test.skip
ready(
  `a provider runs a job that was started with the installed commands, and one of a program in TypeScript${offline}${missingNeeds}`,
  (t) => {
    // Use the managed Python environment of this repository, to avoid installing another one.
    env['XDG_DATA_HOME'] = join(environment?.path ?? '', '..', '..', '..')
    const started = run('swarm', 'start', '--detach')
    t.is(started.status, 0, started.err)
    const args = ['--ray', 'none', '--cpus', '1', '--memory', '200MB', '--working-dir', 'testnet/examples/train']
    const { status, out, err } = run('swarm', 'run', ...args, '--', 'python', '-c', 'import swarm; print(6 * 7)')
    t.is(status, 0, err)
    t.regex(out, /42/)
    const programs = programsOf('docs/guides/typescript.md').map((text) =>
      text.replace("gpus: '24GB..'", "ray: 'none'")
    )
    const ended = runProgram(programs)
    t.is(ended.status, 0, ended.err)
    t.regex(ended.out, /^from typescript\n.*left\.txt 4\n$/)
    t.is(run('swarm', 'stop').status, 0)
  }
)
