/** A job gets the names, versions and origins that pip has installed into the user's own venv. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { makeWheels, serveIndex, type TestWheel } from '../../node/lease/environment/_index.ts'
import { sitePackages } from '../../node/lease/environment/layer-names.ts'
import { findEnvironment } from '../../node/lease/environment/project/local/environment.ts'
import { createRng } from '../../protocol/rng.ts'
import { environment, installedIn, it, NEEDS, swarmInstall } from './_installed.ts'
import { type Package, pick, randomPackages, wheelsOf, writeProject } from './_python-projects.ts'
import { seeds } from './_seeds.ts'

/** A directory with a program and nothing else, and the indexes of its user. The public one has a namesake of each package. */
async function setUp(t: ExecutionContext, packages: Package[]) {
  const root = mkdtempSync(join(tmpdir(), 'swarm-local-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  const serve = async (name: string, wheels: TestWheel[]): Promise<string> => {
    const { settings, close } = await serveIndex(makeWheels(join(root, name), wheels))
    t.teardown(close)
    return settings.PIP_INDEX_URL
  }
  const index = await serve('public', [...wheelsOf(packages, 'public'), { name: 'pip', version: '1', sizeBytes: 0 }])
  const lab = await serve('private', wheelsOf(packages, 'private'))
  writeProject(join(root, 'code'), packages, lab)
  const dir = mkdtempSync(join(root, 'study-'))
  const env = { PATH: process.env['PATH'] ?? '', HOME: root, PIP_CONFIG_FILE: '/dev/null', PIP_INDEX_URL: index }
  const pip = async (venv: string, ...words: string[]) => {
    await execa(environment!.python, ['-m', 'venv', '--without-pip', venv])
    const install = ['-m', 'pip', '--python', venv, 'install', '--disable-pip-version-check', ...words]
    await execa(environment!.python, install, { env, extendEnv: false })
    return installedIn(join(venv, sitePackages(environment!)))
  }
  const swarm = async (program: string, isAllLocal = false) => {
    writeFileSync(join(dir, 'main.py'), program)
    const options = { environment: findEnvironment(dir, {}), isAllLocal, wantsPackages: !isAllLocal }
    const own = { ...env, PIP_EXTRA_INDEX_URL: lab }
    return (await swarmInstall(mkdtempSync(join(root, 'job-')), dir, options, { PIP_INDEX_URL: index }, own)).installed
  }
  return { root, dir, lab, pip, swarm }
}

it(`${NEEDS} --requirements local installs the whole venv, whatever its sources and conflicts`, async (t) => {
  for (const seed of seeds(t, [1, 2])) {
    const rng = createRng(seed)
    const origins = ['private', 'path', 'git', 'public'] as const
    const packages = randomPackages(rng).map((each, at) => ({
      ...each,
      origin: origins[at] ?? pick(rng, origins),
      needs: each.needs.map((line) => line.replace('>=1', '>=2'))
    }))
    const { root, dir, lab, pip, swarm } = await setUp(t, packages)
    const wordsOf = ({ name, origin }: Package): string[] => {
      if (origin === 'path') return ['-e', join(root, 'code/path', name)]
      if (origin === 'git') return [`git+file://${join(root, 'git', name)}`]
      return origin === 'public' ? [`${name}==${pick(rng, ['1.0', '2.0'])}`] : []
    }
    const venv = join(dir, '.venv')
    await pip(
      venv,
      '--no-deps',
      '-i',
      lab,
      ...packages.flatMap(({ name, origin }) => (origin === 'private' ? name : []))
    )
    // The last package is missing, as after `--no-deps`.
    const expected = await pip(venv, '--no-deps', ...packages.slice(0, -1).flatMap(wordsOf))
    t.deepEqual(await swarm('import ant', true), expected, `seed ${seed}`)
  }
})

it(`${NEEDS} without a lock, a job gets the local versions of what pip installs for its imports or ranges`, async (t) => {
  for (const seed of seeds(t, [1, 2])) {
    const rng = createRng(seed)
    const packages = randomPackages(rng).map((each) => ({ ...each, origin: 'public' as const }))
    const { root, dir, pip, swarm } = await setUp(t, packages)
    const pins = packages.map(({ name }, at) => `${name}==${at === 0 ? '1.0' : pick(rng, ['1.0', '2.0'])}`)
    await pip(join(dir, '.venv'), ...pins)
    const limits = join(root, 'limits.txt')
    writeFileSync(limits, pins.join('\n'))
    const expected = await pip(join(root, 'imported'), '-c', limits, 'ant', 'cat')
    t.deepEqual(await swarm('import ant, cat'), expected, `seed ${seed}: nothing is declared`)
    writeFileSync(join(dir, 'requirements.txt'), 'ant\ncat>=1')
    t.deepEqual(await swarm('import ant'), expected, `seed ${seed}: ranges`)
    writeFileSync(join(dir, 'requirements.txt'), 'ant>1\ncat')
    t.deepEqual(await swarm('import ant'), { ...expected, ant: '2.0 public' }, `seed ${seed}: an excluded version`)
  }
})
