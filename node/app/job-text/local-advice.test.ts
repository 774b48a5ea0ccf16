import { execFileSync } from 'node:child_process'
import { symlinkSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { venvFiles } from '../../lease/environment/project/local/_environment.ts'
import { localAdvice, type LocalRun } from './local-advice.ts'

function desk(t: ExecutionContext, files: Record<string, string>) {
  const root = projectFolder(t, { 'p/a.py': '', ...files })
  const dir = join(root, 'p')
  const earlier = [{ job: 'j-1', output: join(root, 'results') }]
  const local = {
    dir,
    earlier,
    datasets: ['corpus'],
    command: ['python', 'a.py'],
    unsent: ['API_KEY'],
    hasImage: false,
    env: {}
  }
  return {
    root,
    dir,
    advice: async (error: string, more: Partial<LocalRun> = {}) =>
      (await localAdvice(error, { ...local, ...more })) ?? ''
  }
}

const notFound = (path: string) => `FileNotFoundError: [Errno 2] No such file or directory: '${path}'`

test('an ignored file is included with its siblings, unless .swarmignore names it', async (t) => {
  const error = notFound('/work/data/x/train.bin')
  for (const ignored of ['*.bin', 'data/', 'data/*']) {
    const files = { 'p/.gitignore': ignored, 'p/data/x/train.bin': '1' }
    const { advice } = desk(t, files)
    t.regex(await advice(error), /add `--include data\/x`$/, ignored)
    t.is(await advice(error, { included: ['data'] }), '')
    t.regex(await desk(t, { ...files, 'p/.swarmignore': '*.bin' }).advice(error), /\.swarmignore excludes it: remove/)
  }
})

test('a link that leads out is included, and no advice names a directory that contains a home', async (t) => {
  const { root, dir, advice } = desk(t, { 'disk/train.bin': '' })
  symlinkSync(join(root, 'disk'), join(dir, 'data'))
  symlinkSync(homedir(), join(dir, 'home'))
  t.regex(await advice(notFound('data/train.bin')), /^data is a link .* add `--include data`$/)
  for (const path of ['/', '/home', homedir(), 'home'])
    t.is(await advice(`OSError: [Errno 30] Read-only file system: '${path}'`), '', path)
})

test('files, modules and variables above the working directory need --repository', async (t) => {
  const { root, advice } = desk(t, { '.gitignore': 'data', 'data/a': '', 'table.csv': '', 'common.py': '' })
  execFileSync('git', ['init', '-q', root])
  for (const error of [notFound('../table.csv'), "No module named 'common'"])
    t.regex(await advice(error), /add `--repository`$/)
  t.regex(await advice(notFound('../data/a')), /add `--repository --include \.\.\/data`$/)
  t.regex(await advice(notFound('/work/data/a'), { hasRepository: true }), /add `--include \.\.\/data`$/)
  const variables = { shell: { LOGS: 'logs', DATA: join(root, 'data') }, unsent: ['LOGS', 'DATA'] }
  t.regex(await advice("KeyError: 'LOGS'", variables), /`--shell-env LOGS --shell-env DATA --repository`/)
})

test('each way in which a job lacks a file or variable has its own fix', async (t) => {
  const files = { 'p/.gitignore': '*.pt', 'p/big.pt': '', 'table.csv': '', 'results/fox/out/ckpt.pt': '' }
  const { root, dir, advice } = desk(t, files)
  t.regex(await advice(notFound('big.pt')), /`--include big\.pt`/)
  t.true((await advice('cat: ../table.csv: No such file or directory')).includes(`--data input=${root}/table.csv`))
  t.regex(await advice(notFound('out/ckpt.pt')), /run `swarm job apply j-1` first/)
  t.regex(await advice(notFound(join(dir, 'a.py'))), /a path of this machine.*use `a\.py`/)
  for (const path of ['/corpus/a.txt', '$SWARM_DATA/corpus']) t.regex(await advice(notFound(path)), /single quotes/)
  t.regex(await advice("KeyError: 'API_KEY'"), /--shell-env API_KEY/)
  for (const error of [notFound('typo.txt'), "KeyError: 'LOSS'", '/bin/sh: 1: x: not found'])
    t.is(await advice(error), '')
})

test('a missing module is answered with its requirements file, or with all imports at once', async (t) => {
  const error = "ModuleNotFoundError: No module named 'torch'"
  const program = { 'p/a.py': 'import os, numpy, torch\nimport model', 'p/model.py': 'import sklearn' }
  t.regex(await desk(t, program).advice(error), /no requirements file: add `--with torch,scikit-learn`/)
  const listed = desk(t, { ...program, 'p/requirements/train.txt': 'torch>=2' })
  t.regex(await listed.advice(error), /--requirements \S+requirements\/train\.txt/)
})

test("an example gets its repository's own package, not the release in the index", async (t) => {
  const error = "ModuleNotFoundError: No module named 'torch'"
  const files = { 'p/a.py': 'import torch, solver', 'src/solver/__init__.py': '' }
  const packaged = desk(t, { ...files, 'setup.py': '' })
  t.true((await packaged.advice(error)).includes(`--with torch,${packaged.root}\``))
  for (const more of [{}, { 'setup.py': '', 'p/__init__.py': '' }] as Array<Record<string, string>>) {
    const { root, advice } = desk(t, { ...files, ...more })
    t.true((await advice(error)).includes(`-C ${root} -- 'cd p && python a.py'`))
  }
})

test('a module of an extra is answered with that extra', async (t) => {
  const { advice } = desk(t, {
    'p/pyproject.toml': '[project.optional-dependencies]\nhf = ["torch>=2"]\nui = ["rich"]'
  })
  t.regex(await advice("ModuleNotFoundError: No module named 'torch'"), /add `--extra hf`$/)
})

test('a module that an unused setup.py requires is installed by --with .', async (t) => {
  const setup = 'setup(install_requires=["einops>=0.7"], extras_require={"plots": ["seaborn"]})'
  const { advice } = desk(t, { 'p/requirements.txt': 'rich', 'p/setup.py': setup })
  t.regex(await advice("No module named 'einops'"), /setup\.py.*add `--with \.`$/)
  t.regex(await advice("No module named 'seaborn'"), /`--with seaborn`/)
})

test('a module of a dependency group, or of an older setuptools, gets its flag', async (t) => {
  const { advice } = desk(t, { 'p/pyproject.toml': '[dependency-groups]\ntest = ["flask"]' })
  t.regex(await advice("No module named 'flask'"), /add `--group test`$/)
  t.regex(await advice("No module named 'pkg_resources'"), /`--with 'setuptools<81'`$/)
})

test('advice names the local environment first, and no package that it lacks or that the project excludes', async (t) => {
  const venv = venvFiles('p/.venv', [{ name: 'gym', version: '1.4' }])
  const missing = "ModuleNotFoundError: No module named 'gym'"
  const cases: Array<[files: Record<string, string>, error: string, advice: RegExp]> = [
    [{}, missing, /^if the program runs in \.venv, add `--requirements local`/],
    [{}, "ImportError: cannot import name 'Env' from 'gym.core' (/env/gym/core.py)", /--requirements local/],
    [{}, "AttributeError: module 'gym' has no attribute 'make_vec'", /^if \.venv is outdated, add `--ignore-local`/],
    [{ 'p/uv.lock': '' }, "AttributeError: module 'gym' has no attribute 'make_vec'", /^$/],
    [{}, "ImportError: Missing optional dependency 'gym'.", /--requirements local/],
    [{}, "ModuleNotFoundError: No module named 'other'", /^[^`]*add `--with other`/],
    [{ 'p/requirements.txt': '-c limits.txt', 'p/limits.txt': 'gym<1.3' }, missing, /--requirements local/],
    [{ 'p/a.py': 'import gym' }, "No module named 'other'", /^(?!.*--with).*--requirements local/],
    [{ 'p/requirements.txt': 'numpy>=2' }, 'AttributeError: _ARRAY_API not found', /the project excludes/],
    [{ 'p/requirements.txt': 'setuptools>=82' }, "No module named 'pkg_resources'", /update the package/],
    [
      { 'p/requirements.txt': 'tqdm<4', 'p/requirements-dev.txt': 'lint' },
      "No module named 'lint'",
      /`--requirements \S+\/requirements\.txt --requirements \S+\/requirements-dev\.txt`/
    ]
  ]
  for (const [files, error, advice] of cases) t.regex(await desk(t, { ...venv, ...files }).advice(error), advice)
})
