/** A program that imports only packages that providers have still gets the project's versions of them. */
import test, { type ExecutionContext } from 'ava'
import { lockedPackage } from '../packages/locked.ts'
import { linesIn, projectFolder } from './_project.ts'
import { findProject } from './packages.ts'

const PINNED = { 'requirements.txt': 'numpy==1.26.4' }
const ROOT = '[[package]]\nname = "study"\nsource = { virtual = "." }\n'

function row(name: string, version: string): string {
  return `[[package]]\nname = "${name}"\nversion = "${version}"\nsource = { registry = "https://pypi.org/simple" }\n`
}

async function lines(t: ExecutionContext, files: Record<string, string>, command = 'python a.py'): Promise<string[]> {
  return linesIn(await findProject(projectFolder(t, { 'a.py': 'import numpy', ...files }), command.split(' ')))
}

test('constraints and overrides hold', async (t) => {
  const pins = { 'pins.txt': 'numpy==1.26.4\nclick==7.0' }
  const expected = ['-c numpy==1.26.4', '-c click==7.0', 'numpy']
  t.deepEqual(await lines(t, { ...pins, 'requirements.txt': '-c pins.txt\nnumpy\ntorch' }), [...expected, 'torch'])
  t.deepEqual(
    await lines(t, { ...pins, 'requirements.txt': '-c pins.txt\npandas' }),
    expected.toSpliced(2, 0, 'pandas')
  )
  t.deepEqual(await lines(t, { 'pins.txt': 'numpy>=1', 'requirements.txt': '-c pins.txt\nnumpy' }), [])
  t.deepEqual(
    await lines(t, { ...pins, 'environment.yml': 'dependencies:\n- pip:\n  - -c pins.txt\n  - numpy' }),
    expected
  )
  const uv = (key: string) => ({
    'pyproject.toml': `[project]\ndependencies = ["pandas"]\n[tool.uv]\n${key}-dependencies = ["numpy<2"]`
  })
  t.deepEqual(await lines(t, uv('constraint')), ['-c numpy<2', 'pandas', 'numpy'])
  t.deepEqual(await lines(t, uv('override')), ['pandas', 'numpy'])
})

test('dependencies that setuptools reads from a file, and alternatives of Poetry, hold', async (t) => {
  const dynamic =
    '[project]\ndynamic = ["dependencies"]\n[tool.setuptools.dynamic]\ndependencies = { file = "base.txt" }'
  t.deepEqual(await lines(t, { 'pyproject.toml': dynamic, 'base.txt': '# pins\nnumpy<2\n' }), ['numpy<2'])
  const poetry = '[tool.poetry.dependencies]\nnumpy = "~1.24 || ~1.26"'
  t.deepEqual(await lines(t, { 'pyproject.toml': poetry }), ['numpy>=1.26,<1.27'])
})

test('a locked version holds if only a group has the package', async (t) => {
  const lock = `${row('numpy', '1.26.4')}${row('ruff', '1')}${ROOT}[package.dev-dependencies]
dev = [{ name = "numpy" }, { name = "ruff" }]`
  t.deepEqual(await lines(t, { 'uv.lock': lock }), ['numpy==1.26.4', 'ruff==1'])
})

test('the locked version of a dependency holds', async (t) => {
  const lock = `${row('requests', lockedPackage('requests')?.version ?? '')}dependencies = [{ name = "urllib3" }]
${row('urllib3', '1.26.20')}${ROOT}dependencies = [{ name = "requests" }]`
  const found = await findProject(projectFolder(t, { 'uv.lock': lock, 'a.py': 'import requests' }), ['python', 'a.py'])
  t.true(linesIn(found).includes('urllib3==1.26.20'))
  t.falsy(found.isOptional)
})

test('modules that are named differently from their packages count', async (t) => {
  const files = { 'requirements.txt': 'attrs==21.4.0\ngrpcio==1.60.0', 'a.py': 'import attr, grpc' }
  t.deepEqual(await lines(t, files), ['attrs==21.4.0', 'grpcio==1.60.0'])
})

test('imports of parent packages count', async (t) => {
  const kit = { ...PINNED, 'kit/__init__.py': '', 'kit/fit/__init__.py': 'import numpy', 'kit/fit/run.py': '' }
  t.deepEqual(await lines(t, kit, 'python -m kit.fit.run'), ['numpy==1.26.4'])
  const relative = { ...kit, 'kit/main.py': 'from .fit.run import go' }
  t.deepEqual(await lines(t, relative, 'python -m kit.main'), ['numpy==1.26.4'])
})

for (const command of ['python -um a', 'python -m unittest discover', 'python sweep.py'])
  test(`the code that \`${command}\` starts counts`, async (t) => {
    const files = { ...PINNED, 'sweep.py': 'import subprocess, sys\nsubprocess.run([sys.executable, "-m", "a"])' }
    t.deepEqual(await lines(t, files, command), ['numpy==1.26.4'])
  })

test('librosa is not taken for a system library of conda', async (t) => {
  const files = { 'environment.yml': 'dependencies:\n- librosa=0.10\n- libsndfile', 'a.py': 'import librosa' }
  t.deepEqual(await lines(t, files), ['librosa==0.10.*'])
})

for (const [module, line] of [
  ['setuptools', 'setuptools==80.9.0'],
  ['pkg_resources', 'setuptools<81'],
  ['distutils.version', 'setuptools'],
  ['pip', 'pip==25.0'],
  ['wheel', 'wheel==0.45.1'],
  ['cgi', 'legacy-cgi'],
  ['audioop', 'audioop-lts'],
  ['imp', 'zombie-imp'],
  ['imghdr', 'standard-imghdr'],
  ['asyncore', 'pyasyncore']
] as const)
  test(`${line} is installed for \`import ${module}\`, which not every Python has`, async (t) => {
    const program = { 'a.py': `import ${module}` }
    t.deepEqual(await lines(t, { ...program, 'requirements.txt': line }), [line])
    t.deepEqual(await lines(t, { ...program, 'environment.yml': `dependencies:\n- ${line}` }), [line])
    const extra = `[project]\ndependencies = []\n[project.optional-dependencies]\nold = ["${line}"]`
    t.deepEqual(await lines(t, { ...program, 'pyproject.toml': extra }), /^(setuptools|pip)/.test(line) ? [] : [line])
  })

test('nothing is installed for such a module if it is not imported', async (t) => {
  t.deepEqual(await lines(t, { 'requirements.txt': 'numpy\nsetuptools\nlegacy-cgi' }), [])
})

test('an old package may hold NumPy back, so a script that imports only NumPy gets all', async (t) => {
  t.deepEqual(await lines(t, { 'requirements.txt': 'numpy\nscipy==1.11.4' }), ['numpy', 'scipy==1.11.4'])
  t.deepEqual(await lines(t, { 'requirements.txt': 'optuna==5.0.0' }), [], 'the project declares no NumPy')
})
