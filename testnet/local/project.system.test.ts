/** Projects run as they lie in their folder, with their packages. So do their functions, from Python. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { clientPath } from '../../node/python/_client-path.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { inNamespace, testnetEnvironment } from './process.ts'
import { makeIndex } from './_wheels.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-projects-'))
let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  const index = makeIndex(join(folder, 'wheels'), [
    { name: 'tiny_dep', version: '1.2', text: 'value = 7\n' },
    { name: 'packaging', version: '1.0', text: 'value = 1\n' },
    { name: 'tiny_source', version: '1.0' }
  ])
  const environments = { ...index, SWARM_ENVIRONMENTS_DIR: join(folder, 'environments') }
  const env = (number: number): Record<string, string> => ({
    ...environments,
    ...(number === 1 ? { SWARM_BUILD: 'false' } : {})
  })
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 47, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

/** Imports a package below `src` in the program and in a worker of Ray. */
const PROGRAM = `import kit, ray
print("program", kit.value(), flush=True)
ray.init()
print("worker", ray.get(ray.remote(num_cpus=0.1)(lambda: __import__("kit").value()).remote()))
`
const KIT = `def value():
    try:
        import tiny_dep
        return tiny_dep.value
    except ImportError:
        return None
`

async function run(flags: string[] = [], program = PROGRAM, requirements = 'tiny_dep==1.1\ntiny_source\n-e .\n') {
  const dir = stage.folder(program)
  mkdirSync(join(dir, 'src', 'kit'), { recursive: true })
  writeFileSync(join(dir, 'src', 'kit', '__init__.py'), KIT)
  writeFileSync(join(dir, 'requirements.txt'), requirements)
  const output = stage.output()
  const what = ['--cpus', '1', '--memory', '800MB', '--working-dir', dir, '--output', output, ...flags]
  const ended = await stage.swarm(stage.requester, 'run', ...what, '--', 'python', 'main.py')
  return { ...ended, log: () => readFileSync(join(output, 'log.txt'), 'utf8') }
}

it(`${NEEDS} with --no-strict, a job gets the packages of its folder as far as they can be had, and its log says what differs`, async (t) => {
  const ended = await run(['--json', '--no-strict'])
  t.is(ended.code, 0, ended.stderr)
  const packageChanges = [
    'tiny-dep 1.2 instead of tiny-dep==1.1 (requirements.txt)',
    'no tiny-source (requirements.txt)'
  ]
  t.like(JSON.parse(ended.stdout), { result: { packageChanges } })
  t.regex(ended.stderr, /using 2 packages from requirements\.txt; --requirements none skips them/)
  const log = ended.log()
  t.regex(log, /^swarm: packages of the folder: tiny-dep 1\.2 instead of tiny-dep==1\.1 \(.*\)$/m)
  t.regex(ended.stderr, /^packages +tiny-dep 1\.2 instead of tiny-dep==1\.1 \(.*\)\n +no tiny-source \(.*\)$/m)
  t.regex(log, /^program 7$/m)
  t.regex(log, /^worker 7$/m)
})

it(`${NEEDS} a job does not run without packages that its program needs, unless it is told to`, async (t) => {
  const source = await run([], 'import tiny_source')
  t.is(source.code, 122, source.stderr)
  t.regex(source.stderr, /the program needs tiny-source, which cannot be installed/)
  const ended = await run(['--nodes', '2'])
  t.is(ended.code, 121, ended.stderr)
  t.regex(ended.stderr, /does not install requirements/)
  const without = await run(['--requirements', 'none'])
  t.is(without.code, 0, without.stderr)
  t.notRegex(without.stderr, /packages/)
  t.regex(without.log(), /^program None$/m)
})

it(`${NEEDS} a version with which Ray does not run is installed for a program that does not import Ray`, async (t) => {
  const ended = await run(['--json'], 'import packaging\nprint("has", packaging.value)', 'packaging==1.0')
  t.is(ended.code, 0, ended.stderr)
  t.like(JSON.parse(ended.stdout), { result: { packageChanges: undefined } })
  t.regex(ended.log(), /^has 1$/m)
})

it(`${NEEDS} a failed installation stops even a program that imports only what providers have`, async (t) => {
  const program = 'import six\nprint("ran")'
  const failed = await run(['--ray', 'none'], program, 'six\ntiny_dep')
  t.is(failed.code, 122, failed.stderr)
  t.regex(failed.stderr, /use `--requirements none`/)
  const without = await run(['--ray', 'none', '--requirements', 'none'], program, 'six\ntiny_dep')
  t.is(without.code, 0, without.stderr)
  t.regex(without.log(), /^ran$/m)
})

it(`${NEEDS} all examples of the page on Python run in one program, and say what the page says`, async (t) => {
  const page = readFileSync(new URL('../../docs/guides/python.md', import.meta.url), 'utf8')
  const examples = [...page.matchAll(/^```python.*\n([^]*?)^```$/gm)].map(([, code = '']) => code)
  // There are no GPUs here, and this machine may be busy.
  const program = `from swarm._client import submission
submission.DEFAULTS.update(memory="800MB", timeouts={"bids": "50s", "start": "110s"})
${examples.join('\n').replaceAll(/gpus="24GB\.\."/g, 'cpus=1')}`
  const cwd = stage.folder('')
  writeFileSync(join(cwd, 'train.py'), "import sys\nprint('rate', sys.argv[2])\nopen('model.txt', 'w').write('done')\n")
  writeFileSync(join(cwd, 'examples.py'), program)
  const { requester } = stage
  const PYTHONPATH = await clientPath()
  const [file = '', ...args] = inNamespace(requester.namespace, ['python3', 'examples.py'])
  const env = testnetEnvironment({ ...requester.env, PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' })
  const { stdout, stderr, exitCode } = await execa(file, args, { cwd, env, extendEnv: false, reject: false })
  t.is(exitCode, 0, stderr)
  const said = stdout.replaceAll(/^.*swarm-results/gm, '…')
  t.regex(
    said,
    /^2\.656\d+e-05\nrate 0\.1\n….*\/model\.txt\n2\.037\d+e-10 \{'step': 99, 'loss': .*\}\n1\n3\n2\n\[2, 4\]\n1\n3$/
  )
})
