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
  'kit/train.py': 'from . import parallel',
  'kit/parallel.py': 'def prepare(\n    model,\n):\n    import deepspeed',
  'tests/test_it.py': 'import pytest'
}

test('an extra or group is installed if it is asked for, or is the smallest that the command’s code imports from', async (t) => {
  const taken = async (code: string, options: ProjectOptions = {}): Promise<string> =>
    linesIn(await findProject(projectFolder(t, { ...FILES, 'a.py': code }), ['python', 'a.py'], options)).join(' ')
  t.is(await taken('import tqdm, kit, subprocess'), 'tqdm')
  t.is(await taken('from kit import draw'), 'tqdm matplotlib')
  t.is(await taken('import tqdm, kit.train\nif TYPE_CHECKING:\n    import vllm'), 'tqdm')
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

test('extras and groups of a lock of Poetry 2 are installed, though its markers name them', async (t) => {
  const dir = projectFolder(t, {
    'pyproject.toml': `[project.optional-dependencies]\nMy_Tables = ["tabulate"]
[tool.poetry.group.test.dependencies]\ncolorama = "*"`,
    'poetry.lock': `[[package]]\nname = "tabulate"\nversion = "1"\noptional = true\nmarkers = 'extra == "my-tables"'
[[package]]\nname = "colorama"\nversion = "1"\ngroups = ["main", "test"]\nmarkers = { main = 'os_name == "nt"' }`
  })
  t.deepEqual(linesIn(await findProject(dir, ['python'], { extras: ['my-tables'] })), ['tabulate==1'])
  t.deepEqual(linesIn(await findProject(dir, ['python'], { groups: ['test'] })), ['colorama==1'])
})

test('a word of the command may be longer than a file name', async (t) => {
  const command = ['python', '-c', 'import tqdm\n'.repeat(30), '--prompt', 'word '.repeat(1000)]
  t.deepEqual(linesIn(await findProject(projectFolder(t, FILES), command)), ['tqdm'])
})

test('an import in a module’s function selects no group for a package from git', async (t) => {
  const dir = projectFolder(t, {
    'pyproject.toml': `[project]\nname = "kit"\ndependencies = ["tqdm"]\n[dependency-groups]\nci = ["lab", "coverage"]
[tool.uv.sources]\nlab = { git = "https://lab.example/lab" }`,
    'kit.py': 'import tqdm\ndef rare():\n    import lab'
  })
  t.deepEqual(linesIn(await findProject(dir, ['python', '-c', 'import kit'])), ['tqdm'])
  await t.throwsAsync(findProject(dir, ['python', '-c', 'import kit, lab']), {
    message: /needs lab \(it comes from a git/
  })
})
