import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from './_project.ts'
import { pythonWithin } from './platforms.ts'
import { findProject } from './packages.ts'
import { projectPython } from './python-version.ts'

test('a range asks for its oldest Python, unless all fit', (t) => {
  const expected = {
    '>=3.9': undefined,
    '>=3.12': '3.12',
    '~=3.13.1': '3.13',
    '==3.11.*': '3.11',
    '==3.12.3': '3.12',
    '>=3.10,<3.13': '3.11',
    '>=3.10,!=3.11.*': '3.12',
    '<3.11': undefined
  }
  for (const [range, python] of Object.entries(expected)) t.is(pythonWithin(range), python, range)
})

test('a project without dependencies has a Python too, and .python-version comes first', async (t) => {
  const pyproject = { 'pyproject.toml': '[project]\nname = "x"\nrequires-python = ">=3.12"\n' }
  const pythonOf = async (files: Record<string, string>) => (await projectPython(projectFolder(t, files))).python
  t.is(await pythonOf({}), undefined)
  t.deepEqual(await projectPython(projectFolder(t, pyproject)), { python: '3.12', others: ['3.13', '3.14'] })
  t.is(await pythonOf({ ...pyproject, '.python-version': '# for uv\n3.13.2\n' }), '3.13')
  t.is(await pythonOf({ 'pyproject.toml': '[tool.poetry.dependencies]\npython = "^3.13"\n' }), '3.13')
  t.is(await pythonOf({ 'pyproject.toml': 'python [' }), undefined)
  t.is(await pythonOf({ 'environment.yml': 'dependencies:\n  - python=3.12.4=h5148396_1\n' }), '3.12')
})

test('python_requires chooses the Python, unless the script computes it', async (t) => {
  const pythonOf = async (files: Record<string, string>) => (await projectPython(projectFolder(t, files))).python
  const scripts = {
    'setup(name="lab", python_requires=">=3.12", zip_safe=False)': '3.12',
    "setup(\r\n  # python_requires='>=3.14',\r\n  python_requires='>= 3.13, <4'  # for typing\r\n)": '3.13',
    'REQUIRES_PYTHON: str = ">=3.12.0"\nsetup(python_requires=REQUIRES_PYTHON)': '3.12',
    'python_requires = ">=3.12"\nsetup(python_requires=python_requires)': '3.12',
    'setup(**{"python_requires": "~=3.13.0"})': '3.13',
    'setup(python_requires=">=3.6.*")': undefined,
    'setup(python_requires=">=3.{}".format(MINOR))': undefined,
    'setup(python_requires="==3." + MINOR)': undefined
  }
  for (const [script, python] of Object.entries(scripts)) t.is(await pythonOf({ 'setup.py': script }), python, script)
  t.is(await pythonOf({ 'setup.cfg': '[options]\r\nzip_safe = no\r\n\r\npython_requires = >=3.13\r\n' }), '3.13')
  t.is(await pythonOf({ 'setup.cfg': '[options]\n[tool]\npython_requires = >=3.13\n' }), undefined)
  t.is(await pythonOf({ 'setup.py': 'setup(python_requires=">=3.12")', '.python-version': '3.13' }), '3.13')
})

test("conda's upper bound is not taken for the version", async (t) => {
  const dir = projectFolder(t, { 'environment.yml': 'dependencies: [python<3.13, tqdm]\n', 'a.py': 'import tqdm' })
  t.is((await findProject(dir, ['python', 'a.py'])).packages?.python, '3.11')
})

test('a version that providers cannot run is reported', async (t) => {
  const files = {
    '.python-version': '3.10.14\n',
    'environment.yml': 'dependencies: [python=3.10]\n',
    'pyproject.toml': '[project]\nname = "x"\nrequires-python = "==3.10.*"\n',
    'setup.py': 'setup(python_requires="==3.10.*")'
  }
  const why = 'it asks for Python ==3.10.*, and providers run 3.11 to 3.14; use --image for another version'
  for (const [from, text] of Object.entries(files))
    t.deepEqual(await projectPython(projectFolder(t, { [from]: text })), { unmet: { from, why } })
})

test('a subfolder has the Python of its repository, and not that of a folder around it', async (t) => {
  const inSub = async (files: Record<string, string>) =>
    (await projectPython(join(projectFolder(t, { 'repo/sub/a.py': '', ...files }), 'repo/sub'))).python
  const git = { 'repo/.git/HEAD': '' }
  t.is(await inSub({ ...git, 'repo/.python-version': '3.13' }), '3.13')
  t.is(await inSub({ ...git, 'repo/.python-version': '3.13', 'repo/sub/.python-version': '3.12' }), '3.12')
  t.is(await inSub({ ...git, 'repo/pyproject.toml': '[project]\nrequires-python = ">=3.13"\n' }), '3.13')
  const newer = { ...git, 'repo/sub/pyproject.toml': '[project]\nrequires-python = ">=3.12"\n' }
  t.is(await inSub({ ...newer, 'repo/.python-version': '3.11' }), '3.12')
  t.is(await inSub({ ...newer, 'repo/.python-version': '3.13' }), '3.13')
  t.is(await inSub({ ...git, '.python-version': '3.13' }), undefined)
  t.is(await inSub({ 'repo/.python-version': '3.13' }), undefined)
})

test('.python-version can have a range, or come from PowerShell', async (t) => {
  const dir = projectFolder(t, { '.python-version': '>=3.13\r\n' })
  t.is((await projectPython(dir)).python, '3.13')
  writeFileSync(join(dir, '.python-version'), '\ufeff3.12\r\n', 'utf16le')
  t.is((await projectPython(dir)).python, '3.12')
})

test("a subproject with a range of its own hears nothing of its parent's", async (t) => {
  const range = (text: string) => `[project]\nrequires-python = "${text}"\n`
  const files = { '.git/HEAD': '', 'pyproject.toml': range('<3.11'), 'sub/pyproject.toml': range('>=3.11') }
  t.deepEqual(await projectPython(join(projectFolder(t, files), 'sub')), {})
  const pinned = projectFolder(t, { ...files, '.python-version': '3.9' })
  t.like(await projectPython(join(pinned, 'sub')), { unmet: { from: '../.python-version' } })
})
