/** Environments that share packages equal those that pip installs afresh, and `du` agrees with their accounts. */
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { watch } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { ownerName, unavailableReason } from '../../../machine/privileged/_lab.ts'
import { createPrivileged } from '../../../machine/privileged/privileged.ts'
import { readOnlyPaths } from '../../sandbox/spec.ts'
import { MIB, never } from '../_layers.ts'
import { findEnvironment } from '../environment.ts'
import { sitePackages } from '../layer-names.ts'
import { whyNoUv } from '../packages/uv.ts'
import { eraseEnvironment } from './erase.ts'
import { diskUsageBytes } from './layer.ts'
import { LayerIndex } from './layer-index.ts'
import { usedBytes } from './layer-policy.ts'
import { digestOfText, Layers } from './layers.ts'

const environment = await findEnvironment()
const lacks = environment === undefined ? 'the managed Python environment: npm run setup' : whyNoUv(environment)
const reason = lacks ?? (await unavailableReason())
const it = reason === '' ? test.serial : test.skip
const NEEDS = `[needs root, cgroups, bubblewrap, uv${reason === '' ? '' : `: ${reason}`}]`

const MAKE = `import json, sys, zipfile
for stem, files in json.load(sys.stdin).items():
    info = stem + ".dist-info/"
    files[info + "METADATA"] = "Metadata-Version: 2.1\\nName: %s\\nVersion: %s\\n" % tuple(stem.split("-"))
    files[info + "WHEEL"] = "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n"
    files[info + "RECORD"] = "".join(name + ",,\\n" for name in [*files, info + "RECORD"])
    with zipfile.ZipFile(stem + "-py3-none-any.whl", "w") as wheel:
        for name, text in files.items(): wheel.writestr(name, text)`

type Wheels = Record<string, Record<string, string>>

async function host(t: ExecutionContext, wheels: Wheels, maxBytes = 100 * MIB) {
  const root = mkdtempSync(join(tmpdir(), 'swarm-packages-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  const dir = join(root, 'layers')
  const links = join(root, 'links')
  mkdirSync(links)
  const publish = (some: Wheels): void =>
    void execFileSync(environment!.python, ['-I', '-c', MAKE], { cwd: links, input: JSON.stringify(some) })
  publish(wheels)
  const env = { PIP_NO_INDEX: '1', PIP_FIND_LINKS: links, PIP_CONFIG_FILE: '/dev/null' }
  const layers = new Layers({
    dir,
    maxBytes,
    wallMs: Date.now,
    onChange: () => {},
    privileged: createPrivileged({ owner: ownerName(), stateDir: join(root, 'state') }),
    environment: environment!,
    readOnly: readOnlyPaths(environment!),
    settings: async () => ({ env, readOnly: [links] })
  })
  await layers.open()
  const use = async (...lines: string[]) => {
    const text = lines.join('\n')
    const digest = digestOfText(text)
    const lock = await layers.locks.find({ digest, text }, () => {}, never)
    const want = { lock, text, requirements: digest, lease: 'l', isForeign: false }
    const { path = '', release } = await layers.use(want, () => {}, never)
    return { path, lock, release, site: join(path, sitePackages(environment!)) }
  }
  /** The environment that a second job gets. */
  const build = async (...lines: string[]) => {
    const first = await use(...lines)
    await first.release()
    await layers.compile(first.lock, (event, fields) =>
      t.not(event, 'environment:not-compiled', JSON.stringify(fields))
    )
    const second = await use(...lines)
    await second.release()
    return second
  }
  const copiesOf = (name: string): string[] => globSync(`**/${name}`, { cwd: dir })
  return { root, dir, env, layers, use, build, publish, copiesOf }
}

/** Without the content of what each installer writes in its own way. */
function filesOf(prefix: string): Record<string, unknown> {
  const paths = execFileSync('find', ['.', '-type', 'f'], { cwd: prefix, encoding: 'utf8' }).trim().split('\n')
  const describe = (path: string): unknown => [
    statSync(join(prefix, path)).mode & 0o111,
    /\.pyc$|\/bin\//.test(path) || readFileSync(join(prefix, path), 'utf8')
  ]
  const common = paths.filter((path) => !/dist-info\/(?!METADATA)/.test(path))
  return Object.fromEntries(common.map((path) => [path, describe(path)]))
}

it(`after packages are added, changed and removed, an environment equals a fresh one ${NEEDS}`, async (t) => {
  const { build, root, env } = await host(t, {
    'early-1': { 'space/early.py': '', 'same.py': 'by = "a"' },
    'kit-1': {
      'space/kit.py': 'def main(): import same; print(same.by, main.__code__.co_name)',
      'same.py': 'by = "b"',
      'kit.pth': 'space\n',
      'kit-1.data/data/share/kit/table.txt': 'table',
      'kit-1.dist-info/entry_points.txt': '[console_scripts]\nkit = space.kit:main\n'
    },
    'late-1': { 'space/old.py': '', 'same.py': 'by = "c"' },
    'late-2': { 'space/new.py': '' },
    'gone-1': { 'space/gone.py': '' }
  })
  const first = await build('gone', 'kit', 'late==1')
  const before = filesOf(first.path)
  const second = await build('early', 'kit', 'late==2')
  const fresh = join(root, 'fresh')
  const pip = ['-m', 'pip', 'install', '-qq', '--no-deps', '--prefix', fresh]
  execFileSync(environment!.python, [...pip, 'early', 'kit', 'late==2'], { env })
  // pip installs in an order of its own, so the one that has to win comes again.
  execFileSync(environment!.python, [...pip, '--ignore-installed', 'kit'], { env })
  t.deepEqual(filesOf(second.path), filesOf(fresh))
  t.deepEqual(filesOf(first.path), before)
  const said = [first, second].map(({ path, site }) =>
    String(execFileSync(join(path, 'bin/kit'), { env: { PYTHONPATH: site } }))
  )
  t.deepEqual(said, ['c main\n', 'b main\n'])
  const shared = globSync('space/**/kit.*', { cwd: first.site })
  t.is(shared.length, 2, 'source and bytecode')
  for (const path of shared)
    t.like(statSync(join(second.site, path)), { ino: statSync(join(first.site, path)).ino, uid: 0 })
})

it(`an environment whose compiler was interrupted is installed again, and gets its bytecode ${NEEDS}`, async (t) => {
  const { use, build, layers, dir } = await host(t, { 'one-1': { 'one.py': '1' } })
  const first = await use('one')
  await first.release()
  // The compiler has added a file to the package, but has not counted it.
  const [prefix = ''] = globSync('packages/*/prefix', { cwd: dir })
  writeFileSync(join(dir, prefix, 'half.pyc'), '')
  const events: string[] = []
  await layers.compile(first.lock, (event) => void events.push(event))
  t.deepEqual(events, ['environment:not-compiled'])
  t.is(globSync('__pycache__/one.*.pyc', { cwd: (await build('one')).site }).length, 1)
})

it(`a rebuilt wheel and a damaged package are installed again, and conflicts are errors ${NEEDS}`, async (t) => {
  const { build, publish, copiesOf, dir } = await host(t, { 'one-1': { 'one.py': '1' }, 'two-1': { 'two/x.py': '' } })
  const first = await build('one', 'two')
  publish({ 'one-1': { 'one.py': '2' }, 'file-1': { two: '', 'file.py': '' } })
  for (const path of globSync(join(dir, 'packages/**/x.py'))) rmSync(path)
  const second = await build('two', 'one')
  t.deepEqual(
    [first, second].map(({ site }) => readFileSync(join(site, 'one.py'), 'utf8')),
    ['1', '2']
  )
  t.true(existsSync(join(second.site, 'two/x.py')))
  await t.throwsAsync(build('file', 'two'), { message: /two' is a file in one package and a directory in another/ })
  t.deepEqual(copiesOf('file.py'), [])
  await t.throwsAsync(build(first.lock, second.lock.replace('one==1', 'one==2')))
})

it(`shared files count once, and go with their last environment ${NEEDS}`, async (t) => {
  const large = 'x'.repeat(4 * MIB)
  const wheels = { 'large-1': { 'large.txt': large }, 'other-1': { 'other.txt': large }, 'small-1': { 'small.py': '' } }
  const { build, dir, layers, copiesOf } = await host(t, wheels, 6 * MIB)
  const index = new LayerIndex(dir, '')
  const first = await build('large')
  const second = await build('large', 'small')
  t.is((await index.stamps()).length, 2)
  t.true(Math.abs(usedBytes(await index.stamps()) - (await diskUsageBytes(dir))) < MIB / 10)

  t.true(await eraseEnvironment(dir, digestOfText(second.lock)))
  t.deepEqual(copiesOf('small.py'), [])
  t.true(existsSync(join(first.site, 'large.txt')))

  await build('large', 'small')
  const last = await build('other')
  t.deepEqual(copiesOf('large.txt'), [], 'both environments are evicted')

  // As after a crash before the stamp, while another node's build needs the package.
  rmSync(`${last.path}.json`)
  const mark = await index.markUse('next', 'build', readdirSync(join(dir, 'packages')))
  await layers.open()
  t.is(copiesOf('other.txt').length, 1)
  await index.unmark(mark)
  await layers.open()
  t.deepEqual(copiesOf('other.txt'), [])
})

it(`bytecode comes in a second environment, and each package's is made from its own files ${NEEDS}`, async (t) => {
  const wheels = { 'early-1': { 'same.py': 'by = "a"', 'broken.py': '{{' }, 'late-1': { 'same.py': 'by = "b"' } }
  const { use, layers, dir } = await host(t, wheels)
  // An import would fall back on the source.
  const load =
    'import glob, marshal; exec(marshal.loads(open(*glob.glob("__pycache__/same.*"), "rb").read()[16:])); print(by)'
  const compiledBy = ({ site }: { site: string }): string =>
    String(execFileSync(environment!.python, ['-IB', '-c', load], { cwd: site })).trim()
  const first = await use('early', 'late')
  const before = filesOf(first.path)
  t.deepEqual(globSync('**/*.pyc', { cwd: first.path }), [])
  await layers.compile(first.lock, () => {})
  t.deepEqual(filesOf(first.path), before, 'a running job keeps its files')
  const second = await use('early', 'late')
  const alone = await use('early')
  t.deepEqual([second, alone].map(compiledBy), ['b', 'a'])
  await first.release()
  await layers.compile(first.lock, () => {})
  t.deepEqual(
    readdirSync(dir).filter((name) => name.includes('compil')),
    []
  )
})

it(`a deletion, and the end of the node, stop the compiler and leave none of its files ${NEEDS}`, async (t) => {
  const slow = Object.fromEntries(
    Array.from({ length: 200 }, (_, at) => [`slow/m${at}.py`, 'x = [1]\n'.repeat(20_000)])
  )
  const { use, layers, dir, copiesOf } = await host(t, { 'slow-1': slow })
  const start = async () => {
    const { lock, release } = await use('slow')
    await release()
    const changes = watch(dir, { signal: AbortSignal.timeout(60_000) })
    const done = layers.compile(lock, () => {})
    for await (const { filename } of changes) if (filename?.startsWith('.compiling-')) break
    return { lock, done }
  }
  const erased = await start()
  t.true(await eraseEnvironment(dir, digestOfText(erased.lock)))
  t.deepEqual([...copiesOf('m0.*'), ...globSync('.compiling-*', { cwd: dir })], [])
  await erased.done
  await start()
  await layers.close()
  t.deepEqual([...copiesOf('*.pyc'), ...globSync('.compiling-*', { cwd: dir })], [])
})

it(`a variant of a package overwrites the plain one ${NEEDS}`, async (t) => {
  const { build } = await host(t, { 'engine-1': { 'engine.py': 'cpu' }, 'engine_gpu-1': { 'engine.py': 'gpu' } })
  const { site } = await build('engine-gpu', 'engine')
  t.is(readFileSync(join(site, 'engine.py'), 'utf8'), 'gpu')
})
