/** The `uv` wrapper with the real uv, in a job that reaches no index. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { makeWheels } from '../lease/environment/_index.ts'
import { findEnvironment } from '../lease/environment/environment.ts'
import { projectFolder } from '../lease/environment/project/_project.ts'

const managed = await findEnvironment()
const it = managed === undefined ? test.skip : test

const PYPROJECT = `[project]
name = "p"
version = "1"
requires-python = ">=3.11"
dependencies = ["ant"]
optional-dependencies = { sent = ["ant"], unsent = ["bee"] }
`
const FILES = {
  'work/pyproject.toml': PYPROJECT,
  'work/a.py': 'import sys, importlib.metadata as m; print(m.version("ant"), *sys.argv[1:])',
  'work/src/b.py': '',
  'work/inline.py': '# /// script\n# dependencies = ["bee"]\n# ///\n',
  'work/other/pyproject.toml': PYPROJECT,
  'work/other/c.py': '',
  'work/bare/pyproject.toml': '[project]\nname = "bare"\nversion = "1"\n'
}

/** Returns a shell in a job whose venv has the project's main dependencies. */
function job(t: ExecutionContext): (line: string, variables?: object) => string | undefined {
  const root = projectFolder(t, FILES)
  const uv = join(managed!.path, 'bin/uv')
  const wheels = join(root, 'wheels')
  makeWheels(
    wheels,
    ['ant', 'bee'].map((name) => ({ name, version: '1', sizeBytes: 0 }))
  )
  const base = { HOME: root, UV_OFFLINE: '1', UV_NO_CACHE: '1', UV_PYTHON_DOWNLOADS: 'never' }
  const cwd = join(root, 'work')
  execFileSync(uv, ['sync', '-q', '--no-index', '--find-links', wheels, '--python', managed!.python], {
    cwd,
    env: { ...base, UV_PROJECT_ENVIRONMENT: join(root, 'env') }
  })
  symlinkSync(uv, join(root, 'env/bin/uv'))
  // Without the system's Pythons, as if the provider had installed the job's.
  mkdirSync(join(root, 'bin'))
  for (const tool of ['sh', 'sed', 'grep', 'true']) symlinkSync(`/bin/${tool}`, join(root, 'bin', tool))
  const PATH = [join(import.meta.dirname, '_swarm_bin'), join(root, 'env/bin'), join(root, 'bin')].join(':')
  return (line, variables) => {
    const env = { ...base, PATH, SWARM_ROOT: root, ...variables }
    const { status, stdout } = spawnSync('/bin/sh', ['-c', line], { cwd, env, encoding: 'utf8' })
    return status === 0 ? stdout.trim() : undefined
  }
}

it("[needs uv] uv run uses the job's packages for the job's project, and fails if it asks for others", (t) => {
  const run = job(t)
  const rows: Array<[line: string, output: string | undefined]> = [
    ['uv run a.py --with "b c"', '1 --with b c'],
    ['uv run --locked -q -- python a.py', '1'],
    ['uv run -m a', '1'],
    ['cd src && uv run ../a.py', '1'],
    ['uv run sh -c "uv run a.py"', '1'],
    ['uv sync --frozen && uv run a.py', '1'],
    ['uv run --extra sent a.py', '1'],
    ['uv run --extra unsent a.py', undefined],
    ['uv run inline.py', undefined],
    ['cd other && uv run python ../a.py', undefined],
    ['uv run other/c.py', undefined],
    ['uv run python -c "exit(3)"; echo $?', '3'],
    ['/bin/rm uv.lock && uv run --extra sent a.py', '1'],
    ['uv run --extra unsent a.py', undefined],
    ['test ! -e .venv', ''],
    ['uv run --with bee a.py', undefined]
  ]
  for (const [line, output] of rows) t.is(run(line), output, line)
})

it("[needs uv] where uv can install, it makes the project's venv from the job's Python", (t) => {
  const line = 'cd bare && uv run python -c "import sys; print(sys.prefix)"'
  const variables = { SWARM_SUBDIR: 'bare', SWARM_HAS_INTERNET: '1' }
  t.regex(job(t)(line, variables) ?? '', /\/bare\/\.venv$/)
})
