import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from './_project.ts'
import { installableProject } from './installable.ts'

const PROJECT = '[project]\nname = "my-kit"\n'
const built = (requires = 'hatchling'): string => `${PROJECT}[build-system]\nrequires = ["${requires}"]\n`

const CASES: Array<[string, boolean, Record<string, string>]> = [
  ['a build backend', true, { 'pyproject.toml': built() }],
  ['a package and no backend', true, { 'pyproject.toml': PROJECT, 'kit/__init__.py': '' }],
  ['a setup.py', true, { 'setup.py': 'from setuptools import setup\nsetup()' }],
  ['another script named setup.py', false, { 'setup.py': 'def setup(): pass' }],
  ['only tool settings', false, { 'pyproject.toml': '[tool.ruff]', 'kit/__init__.py': '' }],
  ['only scripts', false, { 'pyproject.toml': PROJECT, 'train.py': '' }],
  ['a uv.lock and no backend', false, { 'pyproject.toml': PROJECT, 'uv.lock': '', 'kit/__init__.py': '' }],
  ['package = false', false, { 'pyproject.toml': `${built()}[tool.uv]\npackage = false` }],
  ['package-mode = false', false, { 'pyproject.toml': `${built()}[tool.poetry]\npackage-mode = false` }],
  ['its own release in the named requirements', false, { 'pyproject.toml': built(), 'named.txt': 'My_Kit==1' }]
]
for (const [what, isInstalled, files] of CASES)
  test(`a directory with ${what} is ${isInstalled ? '' : 'not '}installed`, async (t) => {
    const dir = projectFolder(t, files)
    t.deepEqual(await installableProject(dir, [join(dir, 'named.txt')]), isInstalled ? { project: {} } : {})
  })

test("a private build requirement is not taken from the provider's index", async (t) => {
  const index = '[[tool.uv.index]]\nname = "own"\nurl = "https://packages.example/simple"'
  const find = async (toml: string) => await installableProject(projectFolder(t, { 'pyproject.toml': toml }))
  for (const source of [index, '[tool.uv.sources]\nour-backend = { path = "../backend" }'])
    t.deepEqual(await find(built('our-backend') + source), {
      why: "its build needs our-backend from another source than the provider's index"
    })
  t.deepEqual(await find(built() + index), { project: {} })
})

test('a backend that asks git gets the version of the last tag', async (t) => {
  const dir = projectFolder(t, { 'pyproject.toml': built('setuptools-scm') })
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.org', ...args], { cwd: dir })
  const version = async () => (await installableProject(dir)).project?.version ?? ''
  git('init', '-q')
  git('commit', '--allow-empty', '-m', 'one')
  t.is(await version(), '0.0.0')
  git('tag', 'v1.9')
  t.is(await version(), '1.9')
  git('commit', '--allow-empty', '-m', 'two')
  t.regex(await version(), /^1\.10\.dev1\+g[0-9a-f]{9}$/)
})
