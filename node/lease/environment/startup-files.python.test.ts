/** What Swarm adds to the start of a job's Pythons. */
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { ImageSettings } from '../image/settings.ts'
import { driverSpec } from '../runtime/driver.ts'
import { imageProgram } from '../runtime/image-program.ts'
import { sandboxEnvironment } from '../sandbox/spec.ts'
import { rankVariables } from '../work/rank-variables.ts'
import { projectFolder } from './project/_project.ts'
import { findPython, type PythonEnvironment } from './python.ts'
import { addStartupFiles, MANAGED_ONLY_FLAGS } from './startup-files.ts'

const { executable, minor: pythonMinor, basePrefix } = await findPython()

const SITE = `lib/python${pythonMinor}/site-packages`
const SOURCES = [
  '_swarm_files/__init__.py',
  '_swarm_files/listing.py',
  '_swarm_hooks/__init__.py',
  '_swarm_hooks/finder.py',
  '_swarm_hooks/image/sitecustomize.py',
  '_swarm_hooks/listings.py',
  '_swarm_hooks/program.py',
  '_swarm_site.py',
  '_swarm_startup/__init__.py',
  '_swarm_startup/sitecustomize.py',
  '_swarm_ray/launchers.py',
  '_swarm_ray/total.py'
]

const FILES = {
  'base/shared.py': 'origin = "base"',
  'base/space/of_base.py': 'origin = "base"',
  [`layer/${SITE}/shared.py`]: 'origin = "layer"',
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
  const job = venv('managed', ['base', 'env'])
  const local = venv('local', ['base', 'env'])
  rmSync(join(root, 'env'), { recursive: true })
  symlinkSync(join(root, 'managed'), join(root, 'env'))
  await addStartupFiles({ path: join(root, 'managed'), pythonMinor, basePrefix }, join(root, 'swarm'))
  const { PYTHONPATH: inside = '' } = sandboxEnvironment({
    path: join(root, 'managed'),
    pythonMinor
  } as PythonEnvironment)
  const PYTHONPATH = inside.replace(/(?<=^|:)\//g, `${root}/`)
  return { root, job, local, venv, PYTHONPATH }
}

test('packages and their .pth files work as in a venv, whatever the variables and options are', async (t) => {
  const { root, job, local, PYTHONPATH } = await setUp(t)
  const expected = 'job True\njob job False\n'
  t.is(local(['-c', LOOK]), expected)
  t.is(job(['-c', LOOK]), expected)
  t.is(job(['-I', '-c', LOOK]), expected)
  t.is(job(['-c', LOOK], { PYTHONPATH }), expected)
  const own = { PYTHONPATH: `${root}/own` }
  t.is(job(['-c', LOOK], own), local(['-c', LOOK], own))
  t.notThrows(() => job(['-I', '-c', 'import sdk']))
})

test('a launcher learns of the other providers once, whatever PYTHONPATH is', async (t) => {
  const { root, job, local, PYTHONPATH } = await setUp(t)
  const argv = [join(root, 'accelerate'), 'launch', 'train.py']
  writeFileSync(join(root, 'accelerate'), 'import sys; print(sys.argv.count("--num_machines"))')
  writeFileSync(join(root, 'own/sitecustomize.py'), '')
  const own = rankVariables({ rank: 1, gpus: 0, addresses: ['100.64.0.1', '100.64.0.2'], env: {} })
  const options = { argv, env: {}, own, headAddress: '100.64.0.1', logFile: '' }
  const { env } = driverSpec(options, { PYTHONPATH }, {})
  for (const path of [PYTHONPATH, '.', '', `${root}/own:${PYTHONPATH}`])
    t.is(job(argv, { ...env, PYTHONPATH: path }), '1\n', path)
  t.is(job(['-I', ...argv], env), '1\n')
  const image = { variables: {}, user: {}, entrypoint: [] } as unknown as ImageSettings
  const { PYTHONPATH: hooks = '', ...inImage } = imageProgram(image, options, { hasGpus: false }).env
  t.is(
    local(argv, { ...inImage, PYTHONPATH: hooks.replace(/(?<=^|:)\//g, `${root}/`) }),
    '1\n',
    'in an image without Ray'
  )
})

test("Ray's agents start the job's Python, and Swarm's own programs do not", async (t) => {
  const { root, venv, PYTHONPATH } = await setUp(t)
  const runtime = venv('runtime', ['base'])
  await addStartupFiles({ path: join(root, 'runtime'), pythonMinor, basePrefix }, join(root, 'swarm'))
  const look = ['-c', 'import sys, shared; print(shared.origin, sys.executable)']
  t.is(runtime(look, { PYTHONPATH }), `base ${root}/managed/bin/python\n`)
  t.is(runtime([...MANAGED_ONLY_FLAGS, ...look]), `base ${root}/runtime/bin/python\n`)
  rmSync(join(root, 'swarm'), { recursive: true })
  t.is(runtime(look), `base ${root}/runtime/bin/python\n`, 'outside of a sandbox')
})

test("the sitecustomize that would run without Swarm's runs once", async (t) => {
  const { root, job, local, venv, PYTHONPATH } = await setUp(t)
  const look = ['-c', 'import sys; print(getattr(sys.modules.get("sitecustomize"), "origin", None))']
  for (const folder of [`env/${SITE}`, `local/lib/python${pythonMinor}/site-packages`])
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
  t.regex(unwritable(look, { PYTHONPATH }), /^base /)
  const system = join(basePrefix, 'bin', `python${pythonMinor}`)
  t.regex(execFileSync(system, look, { env: { PYTHONPATH }, encoding: 'utf8' }), /^layer /)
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
