/** A job's packages on top of the managed environment behave as if all were installed in one venv. */
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { sandboxEnvironment } from '../sandbox/spec.ts'
import { projectFolder } from './project/_project.ts'
import { findPython, type PythonEnvironment } from './python.ts'
import { addStartupFiles, MANAGED_ONLY } from './startup-files.ts'

const { executable, minor: pythonMinor, basePrefix } = await findPython()

const SOURCES = [
  '_swarm_site.py',
  '_swarm_startup/__init__.py',
  '_swarm_startup/sitecustomize.py',
  '_swarm_ray/program/sitecustomize.py'
]

const FILES = {
  'base/shared.py': 'origin = "base"',
  'base/space/of_base.py': 'origin = "base"',
  'env/shared.py': 'origin = "job"',
  'env/colorsys.py': 'origin = "job"',
  'env/space/of_job.py': 'origin = "job"',
  'env/more/added.py': 'origin = "job"',
  'env/more.pth': 'more\nimport sys, shared; sys.hooked = shared.origin\n',
  // As setuptools writes it.
  'env/space-nspkg.pth': `import sys, os, importlib.util, importlib.machinery; p = os.path.join(sys._getframe(1).f_locals['sitedir'], 'space'); m = sys.modules.setdefault('space', importlib.util.module_from_spec(importlib.machinery.PathFinder.find_spec('space', [os.path.dirname(p)]))); (p not in m.__path__) and m.__path__.append(p)\n`,
  'own/shared.py': 'origin = "user"',
  'swarm/sdk.py': '',
  ...Object.fromEntries(
    SOURCES.map((path) => [`swarm/${path}`, readFileSync(new URL(`../../python/${path}`, import.meta.url))])
  )
}

const LOOK = `import sys
print(sys.hooked, "space" in sys.modules)
import shared, added, colorsys, space.of_base, space.of_job
print(shared.origin, added.origin, hasattr(colorsys, "origin"))`

async function setUp(t: ExecutionContext) {
  const root = projectFolder(t, FILES)
  const venv = (name: string, folders: string[], options: string[] = []) => {
    execFileSync(executable, ['-m', 'venv', '--without-pip', ...options, join(root, name)])
    const site = join(root, name, 'lib', `python${pythonMinor}`, 'site-packages')
    for (const folder of folders) cpSync(join(root, folder), site, { recursive: true })
    return (args: string[], env: Record<string, string> = {}): string =>
      execFileSync(join(root, name, 'bin', 'python'), args, { env, encoding: 'utf8' })
  }
  const [job, local] = [venv('managed', ['base']), venv('local', ['base', 'env'])]
  await addStartupFiles({ path: join(root, 'managed'), pythonMinor, basePrefix }, join(root, 'swarm'))
  const { PYTHONPATH: inside } = sandboxEnvironment({ path: join(root, 'managed') } as PythonEnvironment)
  const PYTHONPATH = `${inside}:/swarm/_swarm_ray/program`.replace(/(?<=^|:)\//g, `${root}/`)
  return { root, job, local, venv, PYTHONPATH }
}

test('packages and their .pth files work as in a venv, whatever the variables and options are', async (t) => {
  const { root, job, local } = await setUp(t)
  const expected = 'job True\njob job False\n'
  t.is(local(['-c', LOOK]), expected)
  t.is(job(['-c', LOOK]), expected)
  t.is(job(['-I', '-c', LOOK]), expected)
  t.is(job(['-c', LOOK], { PYTHONPATH: `${root}/env:${root}/swarm` }), expected)
  const own = { PYTHONPATH: `${root}/own` }
  t.is(job(['-c', LOOK], own), local(['-c', LOOK], own))
  t.notThrows(() => job(['-I', '-c', 'import sdk']))
})

test("Swarm's own programs, and Python outside of a sandbox, have only the managed environment", async (t) => {
  const { root, job } = await setUp(t)
  const look = ['-c', 'import sys, shared; print(shared.origin, hasattr(sys, "hooked"), sys.path)']
  const own = job([...MANAGED_ONLY, ...look])
  t.regex(own, /^base False /)
  t.regex(job(look, { PYTHONPATH: '/tmp/pip-build-env-x1/site' }), /^base False /, 'nor does a build of pip')
  rmSync(join(root, 'swarm'), { recursive: true })
  t.is(job(['-I', ...look]), own)
})

test("the sitecustomize that would run without Swarm's runs once", async (t) => {
  const { root, job, local, venv, PYTHONPATH } = await setUp(t)
  const look = ['-c', 'import sys; print(getattr(sys.modules.get("sitecustomize"), "origin", None))']
  for (const folder of ['env', `local/lib/python${pythonMinor}/site-packages`])
    writeFileSync(join(root, folder, 'sitecustomize.py'), 'origin = "job"; print("ran")')
  t.is(job(look, { PYTHONPATH }), local(look))
  writeFileSync(join(root, 'own/sitecustomize.py'), 'origin = "user"; print("ran")')
  t.is(local(look, { PYTHONPATH: `${root}/own` }), 'ran\nuser\n')
  for (const python of [job, venv('new', [])])
    t.is(python(look, { PYTHONPATH: `${PYTHONPATH}:${root}/own:${PYTHONPATH}` }), 'ran\nuser\n')
  t.is(job(['-c', 'import sys; print(type(sys.meta_path[0]).__name__)'], { PYTHONPATH }).split('\n').at(-2), '_Finder')
})

test("a job's own venv is isolated from its packages, and its other Pythons have them", async (t) => {
  const { root, venv, PYTHONPATH } = await setUp(t)
  const look = [
    '-c',
    `import colorsys, shared, importlib.util as u
print(shared.origin, hasattr(colorsys, "origin"), u.find_spec("space") is not None)`
  ]
  const own = venv('new', ['own'])
  t.is(own(look), 'user False False\n')
  t.is(own(look, { PYTHONPATH }), own(look))
  const open = venv('open', ['own'], ['--system-site-packages'])
  t.is(open(look, { PYTHONPATH }), 'user False True\n')
  writeFileSync(join(root, 'managed/swarm-environment.json'), '{}')
  t.notThrows(() => open(['-c', 'import space.of_job, space.of_base'], { PYTHONPATH, PATH: `${root}/managed/bin` }))
  // As `uv run --with` extends an environment.
  const site = `lib/python${pythonMinor}/site-packages`
  writeFileSync(join(root, 'new', site, 'overlay.pth'), `import site; site.addsitedir("${root}/managed/${site}")`)
  t.is(own(look, { PYTHONPATH }), 'user False True\n')
  const unwritable = venv('unwritable', ['base'])
  writeFileSync(join(root, 'unwritable/swarm-environment.json'), '{}')
  t.regex(unwritable(look, { PYTHONPATH }), /^job /)
  const system = join(basePrefix, 'bin', `python${pythonMinor}`)
  t.regex(execFileSync(system, look, { env: { PYTHONPATH }, encoding: 'utf8' }), /^job /)
})

test("python3-config is that of the environment's Python, called by its own path", async (t) => {
  const config = "it's here/bin/python3.12-config"
  const files = { [config]: '#!/bin/sh\necho "$0" "$@"', 'bin/python': '', 'lib/python3.12/site-packages/a.py': '' }
  const path = projectFolder(t, files)
  chmodSync(join(path, config), 0o755)
  await addStartupFiles({ path, pythonMinor: '3.12', basePrefix: join(path, "it's here") }, '/swarm')
  for (const name of ['python3-config', 'python3.12-config'])
    t.is(execFileSync(join(path, 'bin', name), ['--includes'], { encoding: 'utf8' }), `${path}/${config} --includes\n`)
})
