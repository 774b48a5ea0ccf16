/** What Swarm relies on in the pinned uv: its export to pylock.toml, its log of a stale lock, and its resolver. */
import {
  appendFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { makeWheels, serveIndex } from '../_index.ts'
import { linesIn, projectFolder } from './_project.ts'
import { runUv } from './fetch/local-uv.ts'
import { findProject, type ProjectOptions } from './packages.ts'
import { exportScript } from './uv-project.ts'

const root = mkdtempSync(join(tmpdir(), 'swarm-uv-'))
// With pip the index counts as a mirror, from which the requester sends no files.
const wheels = ['ant 1', 'ant 2', 'bee 1', 'pip 1'].map((each) => each.split(' '))
const index = await serveIndex(
  makeWheels(
    root,
    wheels.map(([name = '', version = '']) => ({ name, version, sizeBytes: 0 }))
  )
)
const env = { PATH: process.env['PATH'], HOME: root, UV_DEFAULT_INDEX: index.settings.PIP_INDEX_URL }
const { problem } = await runUv(['--version'], { cwd: root, env })
const it = problem === undefined ? test : test.skip
const NEEDS = '[needs uv]'

async function cleanUp(): Promise<void> {
  await index.close()
  rmSync(root, { recursive: true, force: true })
}
// AVA runs no hook if all tests are skipped.
if (problem === undefined) test.after.always(cleanUp)
else await cleanUp()

function project(t: ExecutionContext, rest: string): string {
  const head = '[project]\nname = "p"\nversion = "1"\nrequires-python = ">=3.11"\n'
  return projectFolder(t, { 'pyproject.toml': `${head}${rest}\n`, 'a.py': 'import ant' })
}

async function locked(t: ExecutionContext, rest: string): Promise<string> {
  const cwd = project(t, rest)
  t.is((await runUv(['lock'], { cwd, env })).problem, undefined)
  return cwd
}

async function find(dir: string, options: ProjectOptions = {}) {
  const found = await findProject(dir, ['python', 'a.py'], { env, ...options })
  return { lines: linesIn(found).map((line) => line.replace(/ --hash.*/, '')), changes: found.changes }
}

const uvRun = (...switches: string[]) => ({ runner: { tool: 'uv', switches } })

it(`${NEEDS} versions that fork at a patch release of Python keep their markers`, async (t) => {
  const lines = ["ant==1 ; python_full_version < '3.11.3'", "ant==2 ; python_full_version >= '3.11.3'"]
  t.deepEqual(await find(await locked(t, `dependencies = ${JSON.stringify(lines)}`)), { lines, changes: undefined })
})

it(`${NEEDS} uv run gets the default groups`, async (t) => {
  const dir = await locked(t, 'dependencies = ["ant"]\n[dependency-groups]\ndev = ["bee"]')
  t.deepEqual((await find(dir, uvRun())).lines, ['ant==2', 'bee==1'])
  t.deepEqual((await find(dir, uvRun('--no-dev'))).lines, ['ant==2'])
  t.deepEqual((await find(dir)).lines, ['ant==2'])
})

it(`${NEEDS} a stale lock is installed with uv's reason, refused by --locked, and never rewritten`, async (t) => {
  const dir = await locked(t, 'dependencies = ["ant"]')
  const lock = readFileSync(join(dir, 'uv.lock'), 'utf8')
  appendFileSync(join(dir, 'pyproject.toml'), '[tool.uv]\nconstraint-dependencies = ["ant<2"]\n')
  const { lines, changes } = await find(dir)
  t.deepEqual(lines, ['ant==2'])
  t.regex(String(changes), /^uv\.lock is out of date.*constraint/i)
  await t.throwsAsync(find(dir, uvRun('--locked')), { message: /out of date/ })
  t.is(readFileSync(join(dir, 'uv.lock'), 'utf8'), lock)
})

it(`${NEEDS} a lock that no uv here can read is installed, and the summary says that it was not checked`, async (t) => {
  const dir = await locked(t, 'dependencies = ["ant"]')
  appendFileSync(join(dir, 'pyproject.toml'), '[tool.uv]\nrequired-version = "<0.1"\n')
  const { lines, changes } = await find(dir)
  t.deepEqual(lines, ['ant==2'])
  t.regex(String(changes), /without checking.*Required uv version/)
})

it(`${NEEDS} uv's answers are reused until anything changes that uv reads`, async (t) => {
  const member = (name: string, needs: string): string =>
    `[project]\nname = "${name}"\nversion = "1"\ndependencies = [${needs}]\n[tool.uv]\npackage = false\n`
  const dir = project(t, 'dependencies = ["ant"]\n[tool.uv.workspace]\nmembers = ["parts/*"]')
  const home = projectFolder(t, {})
  const own = { ...env, HOME: home }
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  write(join(dir, 'parts/one/pyproject.toml'), member('one', '"bee"'))
  await runUv(['lock'], { cwd: dir, env })
  const fresh = { lines: ['ant==2'], changes: undefined }
  t.deepEqual(await find(dir, { env: own }), fresh)
  // No uv would export this version.
  const [kept = ''] = globSync(join(home, '.cache/swarm/uv-exports/*'))
  writeFileSync(kept, readFileSync(kept, 'utf8').replace('version = \\"2\\"', 'version = \\"7\\"'))
  const remembered = { lines: ['ant==7'], changes: undefined }
  t.deepEqual(await find(dir, { env: own }), remembered)

  const lowest = 'resolution = "lowest"\n'
  const edits = [
    [join(dir, 'parts/one/pyproject.toml'), member('one', '"pip"')],
    [join(dir, 'parts/two/pyproject.toml'), member('two', '')],
    [join(dir, 'pyproject.toml'), `${readFileSync(join(dir, 'pyproject.toml'), 'utf8')}[tool.uv]\n${lowest}`],
    [join(dir, 'uv.lock'), readFileSync(join(dir, 'uv.lock'), 'utf8').replace('{ name = "ant" }]', ']')],
    [join(dir, 'uv.toml'), lowest],
    [join(home, '.config/uv/uv.toml'), lowest]
  ] as const
  for (const [path, text] of edits) {
    const before = existsSync(path) ? readFileSync(path, 'utf8') : undefined
    write(path, text)
    t.like(await find(dir, { env: own }), { lines: fresh.lines }, path)
    t.regex(String((await find(dir, { env: own })).changes), /out of date/, path)
    if (before !== undefined) writeFileSync(path, before)
    else rmSync(path.includes('two') ? dirname(path) : path, { recursive: true })
  }
  t.regex(String((await find(dir, { env: { ...own, UV_RESOLUTION: 'lowest' } })).changes), /out of date/)
  t.deepEqual(await find(dir, { env: own }), remembered)
})

it(`${NEEDS} the user chooses among conflicting extras`, async (t) => {
  const extras = 'optional-dependencies = { old = ["ant==1"], new = ["ant==2", "bee==1"] }'
  const text = `${extras}\n[tool.uv]\nconflicts = [[{ extra = "old" }, { extra = "new" }]]`
  for (const dir of [await locked(t, text), project(t, text)]) {
    await t.throwsAsync(find(dir), { message: /add --extra old or --extra new/ })
    await t.throwsAsync(find(dir, { extras: ['old', 'new'] }), { message: /conflict/ })
    t.deepEqual((await find(dir, { extras: ['new'] })).lines, ['ant==2', 'bee==1'])
  }
})

it(`${NEEDS} without a lock, uv's settings choose the versions`, async (t) => {
  const dir = project(t, 'dependencies = ["ant"]\n[tool.uv]\nresolution = "lowest"')
  t.deepEqual(await find(dir), { lines: ['-c ant==1', 'ant'], changes: undefined })
  t.false(existsSync(join(dir, 'uv.lock')))
  const offline = await find(dir, { env: { ...env, UV_OFFLINE: '1', UV_NO_CACHE: '1' } })
  t.regex(String(offline.changes), /^versions without uv's resolution/)
})

it(`${NEEDS} a script gets the versions of its settings, or of its lock`, async (t) => {
  const cwd = projectFolder(t, {})
  const path = join(cwd, 'a.py')
  const write = (more: string): void => writeFileSync(path, `# /// script\n# dependencies = ["ant"]\n${more}# ///\n`)
  write('# tool.uv.resolution = "lowest"\n')
  t.regex(String((await exportScript(path, { cwd, env })).packages[0]?.line), /^ant==1 --hash/)
  t.false(existsSync(`${path}.lock`))
  await runUv(['lock', '--script', path], { cwd, env })
  write('')
  const stale = await exportScript(path, { cwd, env })
  t.regex(String(stale.packages[0]?.line), /^ant==1 --hash/)
  t.true(stale.isStale)
})
