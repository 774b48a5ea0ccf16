/** A job gets the names, versions and origins that `uv sync --no-dev` installs, whatever their sources. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { needs } from '../../node/jobs/running/_network.ts'
import { packWishes } from '../../node/jobs/running/requester/demands.ts'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { never } from '../../node/lease/environment/_layers.ts'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { packagesId, sitePackages } from '../../node/lease/environment/layer-names.ts'
import { digestOfText, Layers } from '../../node/lease/environment/layers/layers.ts'
import { SourceBuilder, splitLock } from '../../node/lease/environment/packages/source-builder.ts'
import { takeSendLines } from '../../node/lease/environment/packages/supplied.ts'
import { whyNoUv } from '../../node/lease/environment/packages/uv.ts'
import { findProject } from '../../node/lease/environment/project/packages.ts'
import { lockedPackage } from '../../node/lease/environment/packages/locked.ts'
import { readOnlyPaths } from '../../node/lease/sandbox/spec.ts'
import { ownerName, whyNot } from '../../node/machine/privileged/_lab.ts'
import { createPrivileged } from '../../node/machine/privileged/privileged.ts'
import { createRng } from '../../protocol/rng.ts'
import { ORIGINS, pick, randomPackages, wheelsOf, writeProject } from './_python-projects.ts'
import { seeds } from './_seeds.ts'

const environment = await findEnvironment()
const lacks = environment === undefined ? 'the managed Python environment: npm run setup' : whyNoUv(environment)
const reason = lacks ?? (await whyNot())
const it = reason === '' ? test.serial : test.skip
const NEEDS = `[needs root, cgroups, bubblewrap, uv${reason === '' ? '' : `: ${reason}`}]`

/** Version and origin by name, like `1.0 private`. */
type Installed = Record<string, string>
type Sets = { extras: string[]; groups: string[] }

function installedIn(folder: string | undefined): Installed {
  if (folder === undefined) return {}
  const rows = readdirSync(folder).flatMap((entry) => {
    const [, name, version] = /^(\w+)-(.+)\.dist-info$/.exec(entry) ?? []
    return name === undefined ? [] : [[name, `${version} ${ORIGINS[statSync(join(folder, name, 'data.bin')).size]}`]]
  })
  return Object.fromEntries(rows) as Installed
}

/** What requester and provider make of a project. `named` has what they report as left out or changed. */
async function swarmInstall(
  root: string,
  dir: string,
  sets: Sets,
  env: Record<string, string>,
  own?: Record<string, string>
) {
  const { packages, leftOut } = await findProject(dir, ['python', 'main.py'], { ...sets, ...(own && { env: own }) })
  const [{ packed }] = await packWishes({ needs, packages }, root)
  if (packed === undefined) return { installed: {}, named: leftOut }
  const layers = new Layers({
    ...{ dir: join(root, 'layers'), maxBytes: 2 ** 30, wallMs: Date.now, onChange: () => {} },
    privileged: createPrivileged({ owner: ownerName(), stateDir: join(root, 'state') }),
    environment: environment!,
    readOnly: readOnlyPaths(environment!),
    settings: async () => ({ env, readOnly: [] })
  })
  await layers.open()
  try {
    const text = readFileSync(packed.file, 'utf8')
    // The indexes do not have Ray.
    const digest = packagesId(digestOfText(text), true)
    const job = mkdtempSync(join(root, 'job-'))
    const workDir = join(job, 'work')
    for (const from of [dir, ...takeSendLines(packages?.text).sent.map(({ folder }) => folder)])
      cpSync(from, workDir, { recursive: true })
    // The packages are this test's own, so their builds need no sandbox.
    const builder = new SourceBuilder({
      workDir,
      scratchDir: join(job, 'scratch'),
      async run(_, script, args) {
        const variables = { PATH: process.env['PATH'], UV_DEFAULT_INDEX: env['PIP_INDEX_URL'] }
        const end = await execa('sh', ['-c', script, environment!.python, ...args], {
          env: variables,
          extendEnv: false,
          all: true,
          reject: false
        })
        return { code: end.exitCode ?? null, output: end.all }
      }
    })
    const found = await layers.locks.findOrBuild({ digest, text }, builder, () => {}, never)
    const { lock, builds } = splitLock(found.lock)
    await execa(environment!.python, ['-m', 'venv', '--without-pip', join(job, 'venv')])
    if (builds.length > 0) await builder.install(builds, join(job, 'venv/bin/python'))
    const built = installedIn(join(job, 'venv', sitePackages(environment!)))
    const used = await layers.use({ lock, requirements: digest, text, lease: 'a', isForeign: false }, () => {}, never)
    await used.release()
    return {
      installed: { ...installedIn(used.path && join(used.path, sitePackages(environment!))), ...built },
      named: [...leftOut, ...found.changes]
    }
  } finally {
    await layers.close()
  }
}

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
  const [index, mirror] = [await serve(wheels), await serve(wheels)]
  const lab = await serve(makeWheels(join(root, 'private'), wheelsOf(packages, 'private')))
  const dir = join(root, 'study')
  writeProject(dir, packages, lab)

  const sets = { extras: pick(rng, [[], [], ['small'], ['large']]), groups: pick(rng, [[], [], ['tools']]) }
  const flags = [...sets.extras.map((name) => `--extra=${name}`), ...sets.groups.map((name) => `--group=${name}`)]
  const venv = join(root, 'venv')
  const env = { UV_DEFAULT_INDEX: index, UV_CACHE_DIR: join(root, 'cache'), UV_PROJECT_ENVIRONMENT: venv }
  const uv = async (...words: string[]): Promise<unknown> =>
    await execa(
      join(environment!.path, 'bin', 'uv'),
      [...words, '--no-dev', ...flags, '--python', environment!.python],
      {
        ...{ cwd: dir, extendEnv: false },
        env: { ...env, PATH: process.env['PATH'] ?? '', UV_PYTHON_DOWNLOADS: 'never' }
      }
    )
  await uv('sync')
  const expected = installedIn(join(venv, 'lib', `python${environment!.pythonMinor}`, 'site-packages'))

  const form = pick(rng, ['lock', 'lock of PyPI', 'no lock', 'requirements.txt'] as const)
  const lock = join(dir, 'uv.lock')
  if (form === 'lock of PyPI')
    writeFileSync(lock, readFileSync(lock, 'utf8').replaceAll(index, 'https://pypi.org/simple'))
  if (form === 'requirements.txt') await uv('export', '--no-emit-project', '-o', 'requirements.txt')
  if (form === 'no lock' || form === 'requirements.txt') rmSync(lock)
  const imports = packages.filter(
    ({ name, part }) => part === 'main' && name in expected && (name === 'ant' || rng.below(3) === 0)
  )
  // An import from the extra `small` stands for the flag, unless the project has that package anyway.
  const [own] = packages.filter(
    ({ name, part }) =>
      part === 'small' && name in expected && !packages.some((each) => each.needs.some((line) => line.startsWith(name)))
  )
  const isImplied = own !== undefined && sets.extras[0] === 'small'
  if (isImplied) imports.push(own)
  writeFileSync(join(dir, 'main.py'), imports.map(({ name }) => `import ${name}\n`).join(''))
  const asked = existsSync(join(dir, 'requirements.txt'))
    ? { extras: [], groups: [] }
    : { ...sets, ...(isImplied ? { extras: [] } : {}) }
  const requester = { PATH: process.env['PATH'] ?? '', HOME: root, UV_DEFAULT_INDEX: index }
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
  const [open, lab] = [await serve('public'), await serve('private')]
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
