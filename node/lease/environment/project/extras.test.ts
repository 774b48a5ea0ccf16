import test from 'ava'
import { linesIn, projectFolder } from './_project.ts'
import { findProject, type ProjectOptions } from './packages.ts'

const FILES = {
  'pyproject.toml': `[project]\nname = "kit"\ndependencies = ["tqdm"]
[project.optional-dependencies]
all = ["kit[serve,plots]", "deepspeed", "tqdm"]\nserve = ["vllm", "uvicorn"]\nplots = ["matplotlib"]
[dependency-groups]\ntest = ["pytest"]\ndev = [{ include-group = "test" }, "ruff"]`,
  'kit/__init__.py':
    'import importlib\nif is_vllm_available():\n\n    from . import fast\ntry: import deepspeed\nexcept ImportError: pass\nimportlib.import_module(name)',
  'kit/fast.py': 'import vllm',
  'kit/draw.py': 'def draw():\n    import matplotlib',
  'tests/test_it.py': 'import pytest'
}

test('an extra or group is installed if it is asked for, or is the smallest that the command’s code imports from', async (t) => {
  const taken = async (code: string, options: ProjectOptions = {}): Promise<string> =>
    linesIn(await findProject(projectFolder(t, { ...FILES, 'a.py': code }), ['python', 'a.py'], options)).join(' ')
  t.is(await taken('import tqdm, kit, subprocess'), 'tqdm')
  t.is(await taken('from kit import draw'), 'tqdm matplotlib')
  t.is(await taken('import kit.fast'), 'tqdm vllm uvicorn')
  t.is(await taken('import subprocess\nsubprocess.run(["python", "tests/test_it.py"])'), 'tqdm pytest')
  t.is(await taken('', { extras: ['Plots'], groups: ['dev'] }), 'tqdm matplotlib pytest ruff')
  const dir = projectFolder(t, { ...FILES, 'a.py': 'import vllm, deepspeed' })
  t.deepEqual((await findProject(dir, ['python', 'a.py'])).packages?.chosen, ['extra all'])
  await t.throwsAsync(taken('', { extras: ['test'] }), { message: /no extra 'test'; it has all, serve, plots$/ })
})

test('extras of a lock that exclude each other each get their own build', async (t) => {
  const torch = (build: string): string =>
    `version = "2.9+${build}", source = { registry = "https://download.pytorch.org/whl/${build}" }`
  const builds = ['cpu', 'cu126']
  const marked = builds.map(
    (build) => `{ name = "torch", ${torch(build)}, marker = "extra == 'extra-3-kit-${build}'" }`
  )
  const lock = `[[package]]\nname = "kit"\nsource = { virtual = "." }\ndependencies = [{ name = "timm" }]
[package.metadata]\nprovides-extras = ["cpu", "cu126"]
[[package]]\nname = "timm"\nversion = "1"\nsource = { registry = "https://pypi.org/simple" }\ndependencies = [${marked.join()}]
${builds.map((build) => `[[package]]\nname = "torch"\n${torch(build).replace(', ', '\n')}`).join('\n')}`
  const found = await findProject(projectFolder(t, { 'uv.lock': lock }), ['python'], { extras: ['cu126'] })
  t.deepEqual(linesIn(found), [
    'torch==2.9+cu126',
    '--extra-index-url https://download.pytorch.org/whl/cu126',
    'timm==1'
  ])
})
