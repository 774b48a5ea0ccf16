import test from 'ava'
import { linesIn, projectFolder } from './_project.ts'
import { findProject } from './packages.ts'

const SHA = 'a'.repeat(64)
const wheel = (name: string): string => `{ url = "https://files.example/${name}", hash = "sha256:${SHA}" }`
const HASH = ` --hash=sha256:${SHA}`

const UV_LOCK = `
version = 1
revision = 3
requires-python = ">=3.11"
resolution-markers = ["python_full_version >= '3.12'", "python_full_version < '3.12'"]

[[package]]
name = "project"
version = "0.1.0"
source = { virtual = "." }
dependencies = [
  { name = "numpy", version = "2.3.1", source = { registry = "https://pypi.org/simple" }, marker = "python_full_version < '3.12'" },
  { name = "numpy", version = "2.4.0", source = { registry = "https://pypi.org/simple" }, marker = "python_full_version >= '3.12'" },
  { name = "torch", marker = "sys_platform == 'linux'" },
  { name = "tool" },
  { name = "member" },
  { name = "fast", extra = ["gpu"] },
]
[package.dev-dependencies]
dev = [{ name = "pytest" }]
[package.optional-dependencies]
plots = [{ name = "plots" }]

[[package]]
name = "member"
version = "0.1.0"
source = { editable = "packages/member" }
dependencies = [{ name = "small" }]

[[package]]
name = "numpy"
version = "2.3.1"
source = { registry = "https://pypi.org/simple" }
wheels = [${wheel('numpy-2.3.1-cp311-cp311-manylinux_2_28_x86_64.whl')}, ${wheel('numpy-2.3.1-cp311-cp311-win_amd64.whl').replace(SHA, 'b'.repeat(64))}]

[[package]]
name = "numpy"
version = "2.4.0"
source = { registry = "https://pypi.org/simple" }
wheels = [${wheel('numpy-2.4.0-cp312-cp312-manylinux_2_28_x86_64.whl')}]

[[package]]
name = "torch"
version = "2.9.1+cu126"
source = { registry = "https://download.pytorch.org/whl/cu126" }
dependencies = [{ name = "winonly", marker = "sys_platform == 'win32'" }]
wheels = [${wheel('torch-2.9.1%2Bcu126-cp311-cp311-manylinux_2_28_x86_64.whl')}]

[[package]]
name = "tool"
version = "1.0"
source = { git = "https://git.example/tool?rev=main#abc" }
dependencies = [{ name = "small" }]

[[package]]
name = "fast"
version = "1.0"
source = { registry = "https://pypi.org/simple" }
sdist = ${wheel('fast-1.0.tar.gz')}
[package.optional-dependencies]
gpu = [{ name = "gpu-part" }]

${['small', 'gpu-part', 'winonly', 'pytest', 'plots']
  .map(
    (name) => `[[package]]
name = "${name}"
version = "1.0"
source = { registry = "https://pypi.org/simple" }
wheels = [${wheel(`${name}-1.0-py3-none-any.whl`)}]
`
  )
  .join('\n')}`

test('uv.lock gives the versions and hashes that uv run would take on Linux', async (t) => {
  const files = { 'uv.lock': UV_LOCK, 'requirements.txt': 'other', 'a.py': 'import torch', 'b.py': 'import plots' }
  const dir = projectFolder(t, files)
  const found = await findProject(dir, ['python', 'a.py'])
  const { packages, leftOut } = found
  t.is(packages?.from, 'uv.lock')
  t.deepEqual(linesIn(found).sort(), [
    '--extra-index-url https://download.pytorch.org/whl/cu126',
    'fast==1.0',
    `gpu-part==1.0${HASH}`,
    `numpy==2.3.1 ; python_version == "3.11"${HASH}`,
    `numpy==2.4.0 ; python_version == "3.12" or python_version == "3.13" or python_version == "3.14"${HASH}`,
    `small==1.0${HASH}`,
    `torch==2.9.1+cu126${HASH}`
  ])
  t.deepEqual(leftOut.sort(), ['member', 'tool'])
  const more = await findProject(dir, ['python', 'b.py'])
  t.regex(more.packages?.text ?? '', /^plots==1\.0/m, 'a group of which the program uses a package')
  t.notRegex(more.packages?.text ?? '', /pytest/)
})

const POETRY = `
[tool.poetry]
name = "project"
[tool.poetry.dependencies]
python = "~3.12"
pandas = "^2.2"
extra-thing = { version = "^1.0", optional = true }
scikit-learn = [{ version = "1.5.2", python = "<3.12" }, { version = "^1.6", python = ">=3.12" }]
[tool.poetry.group.dev.dependencies]
pytest = "*"
`
const poetryPackage = (name: string, version: string, more = ''): string =>
  `[[package]]\nname = "${name}"\nversion = "${version}"\noptional = false\npython-versions = ">=3.9"\n${more}\n`
const files = (name: string): string => `[{ file = "${name}-py3-none-any.whl", hash = "sha256:${SHA}" }]`

test('poetry.lock of both versions gives what the main group needs', async (t) => {
  const numpy = '[package.dependencies]\nnumpy = { version = ">=1.26", markers = "python_version >= \\"3.12\\"" }\n'
  const rows = [
    ['pandas', '2.3.3', numpy],
    ['numpy', '2.3.1', ''],
    ['scikit-learn', '1.5.2', ''],
    ['scikit-learn', '1.7.0', ''],
    ['pytest', '9.0', ''],
    ['extra-thing', '1.0', '']
  ] as const
  const two = rows.map(([name, version, more]) => poetryPackage(name, version, `files = ${files(name)}\n${more}`))
  const one = rows.map(([name, version, more]) => poetryPackage(name, version, more))
  const listed = [...new Set(rows.map(([name]) => name))].map((name) => `${name} = ${files(name)}`)
  for (const lock of [
    `${two.join('\n')}\n[metadata]\nlock-version = "2.1"\npython-versions = "~3.12"`,
    `${one.join('\n')}\n[metadata]\nlock-version = "1.1"\npython-versions = "~3.12"\n[metadata.files]\n${listed.join('\n')}`
  ]) {
    const dir = projectFolder(t, { 'poetry.lock': lock, 'pyproject.toml': POETRY, 'a.py': 'import pandas' })
    const found = await findProject(dir, ['python', 'a.py'])
    t.deepEqual(linesIn(found), [`pandas==2.3.3${HASH}`, `scikit-learn==1.7.0${HASH}`, `numpy==2.3.1${HASH}`])
    t.is(found.packages?.python, '3.12')
  }
})

test('without a lock, the tables of pyproject.toml say what is needed', async (t) => {
  const poetry = projectFolder(t, { 'pyproject.toml': POETRY, 'a.py': 'import pandas, pytest' })
  t.is(
    linesIn(await findProject(poetry, ['python', 'a.py'])).join('\n'),
    'pandas>=2.2,<3\nscikit-learn==1.5.2 ; python_version < "3.12"\nscikit-learn>=1.6,<2 ; python_version >= "3.12"\npytest'
  )
  const project = `[project]\nname = "x"\nrequires-python = ">=3.10"\ndependencies = ["torch>=2", "tool @ git+https://git.example/tool"]
[project.optional-dependencies]\ntest = ["pytest"]\n`
  const plain = projectFolder(t, { 'pyproject.toml': project, 'a.py': 'import torch', '.python-version': '3.13.1\n' })
  const found = await findProject(plain, ['python', 'a.py'])
  t.deepEqual(linesIn(found), ['torch>=2'])
  t.like(found, {
    packages: { from: 'pyproject.toml', count: 1, python: '3.13' },
    leftOut: ['tool']
  })
})

test('environment.yml gives the wheels of its packages', async (t) => {
  const text = `name: train
channels: [pytorch, conda-forge]
dependencies:
  - python=3.11.9
  - pytorch::pytorch=2.5
  - pytorch-cuda=12.4
  - numpy=1.26.4=py311h64a7726_0
  - conda-forge::opencv >=4.9
  - scikit-learn
  - libgcc-ng=14.2.0
  - ffmpeg=6
  - pip
  - pip:
      - transformers==4.57.0
      - tool @ git+https://git.example/tool.git
`
  const dir = projectFolder(t, { 'environment.yml': text, 'a.py': 'import cv2' })
  const found = await findProject(dir, ['python', 'a.py'])
  t.is(
    linesIn(found).join(' '),
    'torch==2.5.* numpy==1.26.4 opencv-python-headless>=4.9 scikit-learn transformers==4.57.0'
  )
  t.like(found, { packages: { from: 'environment.yml', count: 5, python: '3.11' }, leftOut: ['ffmpeg', 'tool'] })
})

test('a lock that cannot be read is refused, since the next file may not name the sources', async (t) => {
  const dir = projectFolder(t, { 'uv.lock': 'version = ', 'requirements.txt': 'torch', 'a.py': 'import torch' })
  await t.throwsAsync(findProject(dir, ['python', 'a.py']), { message: /^uv\.lock cannot be used: [^\n]+$/ })
})

test('a lock is refused if it has another version than an installed extra or group asks for', async (t) => {
  const pyproject = `[project]\nname = "study"\n[project.optional-dependencies]\nbig_runs = ["tqdm==2"]
[dependency-groups]\nlint = ["rich==2"]`
  const rows = ['tqdm', 'rich'].map((name) => `[[package]]\nname = "${name}"\nversion = "1"\n`)
  const locks = {
    'poetry.lock': rows.join(''),
    'uv.lock': `${rows.map((row) => `${row}source = { registry = "https://pypi.org/simple" }\n`).join('')}
[[package]]\nname = "study"\nsource = { virtual = "." }
optional-dependencies = { big-runs = [{ name = "tqdm" }] }\ndev-dependencies = { lint = [{ name = "rich" }] }`
  }
  for (const [name, lock] of Object.entries(locks)) {
    const dir = projectFolder(t, { [name]: lock, 'pyproject.toml': pyproject })
    const run = ['python', '-c']
    await t.throwsAsync(findProject(dir, [...run, 'import tqdm']), { message: /lacks tqdm==2/ })
    await t.throwsAsync(findProject(dir, [...run, 'pass'], { groups: ['lint'] }), { message: /lacks rich==2/ })
    await t.notThrowsAsync(findProject(dir, [...run, 'import numpy']))
  }
})

test('a package or an extra called `constructor` is read like any other', async (t) => {
  const lines = async (project: Record<string, string>): Promise<string[]> =>
    linesIn(await findProject(projectFolder(t, { ...project, 'a.py': 'import constructor' }), ['python', 'a.py']))
  t.deepEqual(await lines({ 'environment.yml': 'dependencies:\n- constructor=3.9' }), ['constructor==3.9.*'])
  const poetry = '[[package]]\nname = "constructor"\nversion = "3.9"\n[metadata]\nlock-version = "1.1"'
  t.deepEqual(await lines({ 'poetry.lock': poetry }), ['constructor==3.9'])
  const withExtra = (extra: string): string =>
    UV_LOCK.replace('[package.dev-dependencies]', `[package.metadata]\nprovides-extras = ["${extra}"]\n$&`)
  t.deepEqual(await lines({ 'uv.lock': withExtra('constructor') }), await lines({ 'uv.lock': withExtra('empty') }))
})
