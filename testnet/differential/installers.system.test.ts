/** A job gets the names and versions that pip and Poetry install, although its program imports none of them. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { stringify } from 'smol-toml'
import { downloadPackages } from '../../node/lease/environment/_downloads.ts'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { sitePackages } from '../../node/lease/environment/layer-names.ts'
import type { ProjectOptions } from '../../node/lease/environment/project/packages.ts'
import { hasContentHash } from '../../node/lease/environment/project/poetry-hash.ts'
import { createRng, type Rng } from '../../protocol/rng.ts'
import { environment, installedIn, it, NEEDS, swarmInstall } from './_installed.ts'
import { type Package, pick, randomPackages, wheelsOf } from './_python-projects.ts'
import { seeds } from './_seeds.ts'

interface Trial {
  t: ExecutionContext
  rng: Rng
  dir: string
  venv: string
  packages: Package[]
  env: { PATH: string; HOME: string; PIP_INDEX_URL: string }
}

/** Writes a project and installs it into the venv. Returns how a job asks for the same. */
type Installer = (trial: Trial) => Promise<ProjectOptions>

const linesOf = (packages: Package[], wanted: Package['part']): string[] =>
  packages.flatMap(({ name, part, clause }) => (part === wanted ? `${name}${clause}` : []))

const withPip: Installer = async ({ dir, venv, packages, env }) => {
  const main = ['-r more.txt', '-c limits.txt', ...linesOf(packages, 'main')]
  writeFileSync(join(dir, 'requirements.txt'), main.join('\n'))
  writeFileSync(join(dir, 'more.txt'), linesOf(packages, 'small').join('\r\n'))
  writeFileSync(join(dir, 'limits.txt'), [...linesOf(packages, 'none'), ...linesOf(packages, 'dev')].join('\n'))
  const install = ['-m', 'pip', '--python', venv, 'install', '--disable-pip-version-check', '-r', 'requirements.txt']
  await execa(environment!.python, install, {
    cwd: dir,
    env: { ...env, PIP_CONFIG_FILE: '/dev/null' },
    extendEnv: false
  })
  return {}
}

const withPoetry: Installer = async ({ t, rng, dir, venv, packages, env }) => {
  const tableOf = (wanted: Package['part'], optional = false): object =>
    Object.fromEntries(
      packages.flatMap(({ name, part, clause }) => {
        const [range, markers] = clause.split(' ; ')
        const version = (range === '<2' ? '^1.0' : range) || '*'
        return part === wanted ? [[name, { version, optional, ...(markers && { markers }) }]] : []
      })
    )
  const named = { name: 'study', version: '1' }
  const common = {
    'package-mode': false,
    source: [{ name: 'index', url: env.PIP_INDEX_URL }],
    group: { dev: { dependencies: tableOf('dev') }, tools: { optional: true, dependencies: tableOf('tools') } }
  }
  const old = {
    dependencies: { python: '^3.11', ...tableOf('main'), ...tableOf('small', true) },
    extras: { small: Object.keys(tableOf('small')) }
  }
  const project = {
    'requires-python': '>=3.11',
    dependencies: linesOf(packages, 'main'),
    'optional-dependencies': { small: linesOf(packages, 'small') }
  }
  const forms = [
    { tool: { poetry: { ...named, ...common, ...old } } },
    { project: { ...named, ...project }, tool: { poetry: common } }
  ]
  writeFileSync(join(dir, 'pyproject.toml'), stringify(pick(rng, forms)))
  const extras = pick(rng, [[], ['small']])
  const groups = pick(rng, [[], ['tools']])
  const flags = [...extras.map((name) => `--extras=${name}`), ...groups.map((name) => `--with=${name}`)]
  const own = { PYTHONPATH: await downloadPackages(['poetry==2.5.3']), VIRTUAL_ENV: venv, POETRY_KEYRING_ENABLED: '0' }
  await execa('python3', ['-m', 'poetry', 'install', ...flags], { cwd: dir, env: { ...env, ...own }, extendEnv: false })
  const file = join(dir, 'pyproject.toml')
  const changed = join(dir, '..', 'changed.toml')
  writeFileSync(changed, readFileSync(file, 'utf8').replace('3.11', '3.12'))
  const [, hash = ''] = /content-hash = "(\w+)"/.exec(readFileSync(join(dir, 'poetry.lock'), 'utf8')) ?? []
  t.deepEqual(
    [file, changed].map((path) => hasContentHash(path, hash)),
    [true, false]
  )
  // Without its sources the lock is one of PyPI.
  const lock = join(dir, 'poetry.lock')
  if (rng.below(2) === 0)
    writeFileSync(lock, readFileSync(lock, 'utf8').replaceAll(/^\[package\.source\]\n(.+\n)+/gm, ''))
  return { extras, groups, runner: { tool: 'poetry', switches: [] } }
}

async function compare(t: ExecutionContext, seed: number, install: Installer): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const rng = createRng(seed)
  const root = mkdtempSync(join(tmpdir(), 'swarm-installers-'))
  cleanup.defer(() => rmSync(root, { recursive: true, force: true }))
  const packages = randomPackages(rng).map((each) => ({
    ...each,
    needs: each.needs.map((line) => line.replace('>=1', '<2'))
  }))
  const { settings, close } = await serveIndex(makeWheels(join(root, 'public'), wheelsOf(packages, 'public')))
  cleanup.defer(close)
  const dir = join(root, 'study')
  const venv = join(root, 'venv')
  mkdirSync(dir)
  writeFileSync(join(dir, 'main.py'), 'import pickle\n')
  await execa(environment!.python, ['-m', 'venv', '--without-pip', venv])
  const env = { PATH: process.env['PATH'] ?? '', HOME: root, ...settings }
  const asked = await install({ t, rng, dir, venv, packages, env })
  const installed = installedIn(join(venv, sitePackages(environment!)))
  t.true('ant' in installed)
  t.deepEqual(await swarmInstall(root, dir, asked, settings, env), { installed, named: [] }, `seed ${seed}`)
}

it(`${NEEDS} the installed names and versions are those of pip and of Poetry`, async (t) => {
  for (const seed of seeds(t, [1, 2])) for (const install of [withPip, withPoetry]) await compare(t, seed, install)
})
