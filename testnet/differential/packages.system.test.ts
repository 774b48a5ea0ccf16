/** A job gets the names, versions and origins that `uv sync` installs, whatever their sources. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { lockedPackage } from '../../node/lease/environment/packages/locked.ts'
import { createRng } from '../../protocol/rng.ts'
import { ORIGINS, pick, randomPackages, wheelsOf, writeProject } from './_python-projects.ts'
import { environment, type Installed, installedIn, it, NEEDS, swarmInstall } from './_installed.ts'
import { seeds } from './_seeds.ts'

async function compare(t: ExecutionContext, seed: number): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const rng = createRng(seed)
  const root = mkdtempSync(join(tmpdir(), 'swarm-packages-'))
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }))
  const packages = randomPackages(rng)
  const serve = async (wheels: ReturnType<typeof makeWheels>): Promise<string> => {
    const { settings, close } = await serveIndex(wheels)
    cleanup.defer(close)
    return settings.PIP_INDEX_URL
  }
  const wheels = makeWheels(join(root, 'public'), wheelsOf(packages, 'public'))
  const index = await serve(wheels)
  const mirror = await serve(wheels)
  const lab = await serve(makeWheels(join(root, 'private'), wheelsOf(packages, 'private')))
  const dir = join(root, 'study')
  writeProject(dir, packages, lab)

  const sets = { extras: pick(rng, [[], [], ['small'], ['large']]), groups: pick(rng, [[], [], ['tools']]) }
  const flags = [...sets.extras.map((name) => `--extra=${name}`), ...sets.groups.map((name) => `--group=${name}`)]
  const runner = pick(rng, [undefined, { tool: 'uv', switches: [] }])
  if (runner === undefined) flags.push('--no-dev')
  const venv = join(root, 'venv')
  const env = { UV_DEFAULT_INDEX: index, UV_CACHE_DIR: join(root, 'cache'), UV_PROJECT_ENVIRONMENT: venv }
  const uv = async (...words: string[]): Promise<unknown> =>
    await execa(join(environment!.path, 'bin', 'uv'), [...words, ...flags, '--python', environment!.python], {
      cwd: dir,
      extendEnv: false,
      env: { ...env, PATH: process.env['PATH'] ?? '', UV_PYTHON_DOWNLOADS: 'never' }
    })
  await uv('sync')
  const expected = installedIn(join(venv, 'lib', `python${environment!.pythonMinor}`, 'site-packages'))

  const form = pick(rng, ['lock', 'lock of PyPI', 'no lock', 'requirements.txt', 'pylock.toml'] as const)
  const lock = join(dir, 'uv.lock')
  if (form === 'lock of PyPI')
    writeFileSync(lock, readFileSync(lock, 'utf8').replaceAll(index, 'https://pypi.org/simple'))
  const isExported = form === 'requirements.txt' || form === 'pylock.toml'
  if (isExported) await uv('export', '--no-emit-project', '-o', form)
  if (form === 'no lock' || isExported) rmSync(lock)
  const imports = packages.filter(({ name, part }) => part === 'main' && name in expected && rng.below(3) === 0)
  // An import from the extra `small` stands for the flag, unless the project has that package anyway.
  const [own] = packages.filter(
    ({ name, part }) =>
      part === 'small' && name in expected && !packages.some((each) => each.needs.some((line) => line.startsWith(name)))
  )
  const isImplied = own !== undefined && sets.extras[0] === 'small'
  if (isImplied) imports.push(own)
  writeFileSync(join(dir, 'main.py'), [...imports, { name: 'pickle' }].map(({ name }) => `import ${name}\n`).join(''))
  const asked = isExported ? { extras: [], groups: [] } : { ...sets, runner, ...(isImplied ? { extras: [] } : {}) }
  const requester = {
    PATH: process.env['PATH'] ?? '',
    HOME: root,
    ...(form !== 'lock of PyPI' && { UV_DEFAULT_INDEX: index })
  }
  const about = JSON.stringify({ seed, form, asked, expected })
  const found = await swarmInstall(root, dir, asked, { PIP_INDEX_URL: pick(rng, [index, mirror]) }, requester).catch(
    (cause: unknown) => {
      throw new Error(about, { cause })
    }
  )
  const installed: Installed = found.installed
  // `uv sync` locks all extras, groups and systems together, so a range in one that is not installed can hold a package back.
  // Without that lock, a job resolves only what it installs, as pip does.
  if (form === 'no lock')
    for (const { name, part, clause } of packages) {
      const isHeld = (part !== 'main' || clause.includes('win32')) && /<2|==1/.test(clause)
      if (isHeld && installed[name] === '2.0 public' && expected[name] === '1.0 public') installed[name] = '1.0 public'
    }
  t.deepEqual(found, { installed: expected, named: [] }, about)
}

it(`${NEEDS} the installed names, versions and origins are those of uv sync`, async (t) => {
  for (const seed of seeds(t, [1, 2, 3])) await compare(t, seed)
})

it(`${NEEDS} a rebuild of a package that providers have in the same version is installed, or refused by name`, async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-packages-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  const { version = '' } = lockedPackage('six') ?? {}
  const serve = async (origin: (typeof ORIGINS)[number]) => {
    const wheels = makeWheels(join(root, origin), [{ name: 'six', version, sizeBytes: ORIGINS.indexOf(origin) }])
    const { settings, close } = await serveIndex(wheels)
    t.teardown(close)
    return { settings, sha256: wheels[0]?.sha256 }
  }
  const open = await serve('public')
  const lab = await serve('private')
  const dir = join(root, 'study')
  mkdirSync(dir)
  writeFileSync(join(dir, 'main.py'), 'import six\n')
  const sets = { extras: [], groups: [] }
  for (const text of [`six==${version} --hash=sha256:${lab.sha256}`, `-i ${lab.settings.PIP_INDEX_URL}\nsix`]) {
    writeFileSync(join(dir, 'requirements.txt'), text)
    await t.throwsAsync(swarmInstall(root, dir, sets, open.settings), { message: /needs six, / })
    t.deepEqual(await swarmInstall(root, dir, sets, lab.settings), {
      installed: { six: `${version} private` },
      named: []
    })
  }
})
