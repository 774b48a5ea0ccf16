/** What the user adds to a project or names for it gives a job the versions that uv installs. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { makeWheels, serveIndex, type TestWheel } from '../../node/lease/environment/_index.ts'
import { sitePackages } from '../../node/lease/environment/layer-names.ts'
import { exclusionOverride } from '../../node/lease/environment/packages/optional-requirements.ts'
import { projectFolder } from '../../node/lease/environment/project/_project.ts'
import { readNamedFiles } from '../../node/lease/environment/project/named-file.ts'
import { readPipLines } from '../../node/lease/environment/project/pip-lines.ts'
import { environment, installedIn, it, NEEDS, swarmInstall } from './_installed.ts'
import { ORIGINS, writePackage } from './_python-projects.ts'

const releases = (name: string, needs?: string, versions = ['1.0', '2.0', '3.0']): TestWheel[] =>
  versions.map((version) => ({ name, version, sizeBytes: 0, ...(needs && { needs }) }))

const WHEELS = [
  ...releases('ant'),
  ...releases('bee', 'fox ; extra == "fur"\nProvides-Extra: fur'),
  ...releases('cat', 'bee<2'),
  ...releases('dog', 'ant', ['1.0']),
  ...releases('dog', 'ant>=2\nRequires-Dist: bee', ['2.0']),
  ...releases('eel', 'bee[fur]>=2'),
  ...releases('fox'),
  // This makes the index a mirror of PyPI, from which the requester sends nothing.
  ...releases('pip', undefined, ['1.0'])
]

const LIST = `import importlib.metadata as m, json
names = {each.name for each in m.distributions()}
print(json.dumps({name: m.version(name) for name in names}))`

/** A project that is locked at version 1.0 of all its packages. */
async function lockedProject(t: ExecutionContext) {
  const root = projectFolder(t, {
    'study/pyproject.toml':
      '[project]\nname = "study"\nversion = "1"\nrequires-python = ">=3.11"\ndependencies = ["ant", "cat"]',
    'study/main.py': 'import ant, cat'
  })
  const dir = join(root, 'study')
  const { settings, close } = await serveIndex(makeWheels(join(root, 'public'), WHEELS))
  t.teardown(close)
  const env = { PATH: process.env['PATH'] ?? '', HOME: root, UV_DEFAULT_INDEX: settings.PIP_INDEX_URL }
  const own = { UV_PYTHON: environment!.python, UV_PROJECT_ENVIRONMENT: join(root, 'venv') }
  const uv = async (...words: string[]) =>
    await execa(join(environment!.path, 'bin', 'uv'), words, { cwd: dir, env: { ...env, ...own }, extendEnv: false })
  await uv('lock', '-P', 'ant==1.0', '-P', 'cat==1.0')
  return { root, dir, settings, env, uv }
}

it(`${NEEDS} --with replaces the locked versions that uv run --with replaces, and no others`, async (t) => {
  const { root, dir, settings, env, uv } = await lockedProject(t)
  writePackage(join(dir, 'gnu'), { name: 'gnu', origin: 'path', needs: ['ant>=2,<3'] })
  const lock = readFileSync(join(dir, 'uv.lock'), 'utf8')
  // The lock fits, is raised, is raised beyond the limit of a locked package, is replaced, and is raised by a directory.
  const cases = ['dog==1.0', 'dog', 'eel', 'bee==2.0', './gnu']
  for (const [at, line] of cases.entries()) {
    writeFileSync(join(dir, 'uv.lock'), lock)
    const expected = JSON.parse((await uv('run', '--with', line, 'python', '-c', LIST)).stdout) as object
    if (at % 2 === 0)
      writeFileSync(join(dir, 'uv.lock'), lock.replaceAll(settings.PIP_INDEX_URL, 'https://pypi.org/simple'))
    const requester = at % 2 === 0 ? { PATH: env.PATH, HOME: root } : env
    const { installed } = await swarmInstall(root, dir, { added: [line] }, settings, requester)
    const versions = Object.entries(installed).map(([name, text]) => [name, text.split(' ')[0]])
    t.deepEqual(Object.fromEntries(versions), expected, line)
  }
})

it(`${NEEDS} --with starts from the version that the lock has for this Python`, async (t) => {
  const { root, dir, settings, env, uv } = await lockedProject(t)
  const minor = environment!.pythonMinor
  const forks = [`ant==1.0 ; python_version == '${minor}'`, `ant==3.0 ; python_version != '${minor}'`]
  const project = `[project]\nname = "study"\nversion = "1"\nrequires-python = ">=3.11"\n`
  writeFileSync(join(dir, 'pyproject.toml'), `${project}dependencies = ${JSON.stringify(forks)}`)
  for (const line of ['dog==1.0', 'dog==2.0']) {
    const expected = JSON.parse((await uv('run', '--with', line, 'python', '-c', LIST)).stdout) as { ant: string }
    const { installed } = await swarmInstall(root, dir, { added: [line] }, settings, env)
    t.is(installed['ant'], `${expected.ant} public`, line)
  }
})

it(`${NEEDS} a named pylock.toml installs what uv pip install does`, async (t) => {
  const { root, dir, settings, env, uv } = await lockedProject(t)
  writePackage(join(root, 'gnu'), { name: 'gnu', origin: 'path', needs: ['ant<3', 'eel'] })
  writeFileSync(join(root, 'wanted.in'), '../gnu')
  const path = join(dir, 'locks', 'pylock.train.toml')
  await uv('pip', 'compile', '../wanted.in', '-o', path)
  await uv('venv', join(root, 'other'))
  await uv('pip', 'install', '--python', join(root, 'other'), '-r', path)
  const expected = installedIn(join(root, 'other', sitePackages(environment!)))
  t.is(expected['gnu'], '1.0 path')
  const file = await readNamedFiles([path], dir, env)
  const named = file && { from: 'pylock.train.toml', file }
  t.deepEqual((await swarmInstall(root, dir, { named, wantsPackages: false }, settings, env)).installed, expected)
})

it(`${NEEDS} a pin or range in requirements.txt holds for the index that pyproject.toml names`, async (t) => {
  const { root, dir, settings, env } = await lockedProject(t)
  const rebuilt = releases('ant').map((each) => ({ ...each, sizeBytes: ORIGINS.indexOf('private') }))
  const lab = await serveIndex(makeWheels(join(root, 'private'), rebuilt))
  t.teardown(lab.close)
  rmSync(join(dir, 'uv.lock'))
  writeFileSync(join(dir, 'main.py'), 'import ant')
  writeFileSync(
    join(dir, 'pyproject.toml'),
    `[tool.poetry.dependencies]\nant = { version = ">=1", source = "lab" }
[[tool.poetry.source]]\nname = "lab"\nurl = "${lab.settings.PIP_INDEX_URL}"\npriority = "explicit"`
  )
  for (const line of ['ant==2.0', 'ant<3']) {
    writeFileSync(join(dir, 'requirements.txt'), line)
    t.deepEqual((await swarmInstall(root, dir, {}, settings, env)).installed, { ant: '2.0 private' }, line)
  }
})

it(`${NEEDS} an override does not replace a package from a directory with its namesake`, async (t) => {
  const { root, dir, settings, env } = await lockedProject(t)
  for (const folder of [join(dir, 'bee'), join(root, 'bee')]) {
    writePackage(folder, { name: 'bee', origin: 'path', needs: [] })
    const file = await readPipLines(`-e ${folder}\neel==1.0`, dir, { extras: [], groups: [], uses: [] })
    const named = { from: 'list.txt', file: { ...file, overrides: [exclusionOverride('bee')] } }
    const { installed } = await swarmInstall(root, dir, { named, wantsPackages: false }, settings, env)
    t.deepEqual(installed, { bee: '1.0 path', eel: '1.0 public' }, folder)
  }
})
