/** Tests how `ray.init` waits for Ray in a program that started before it (`_swarm_ray/start.py`). */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import test from 'ava'

const PACKAGE = import.meta.dirname
const PROGRAM = `import json, os, sys
from _swarm_ray import start
start.UP_FILE, start.LOG_FILE, start.HELPERS_FILE = "up", "log", "helpers"
print("begins", flush=True)
start.wait_if_early(json.loads(sys.argv[1]))
print(json.dumps([os.path.exists("up"), os.path.exists("log") and os.path.getsize("log")]))
`
const ENV = { PATH: process.env['PATH'], PYTHONPATH: PACKAGE, PYTHONDONTWRITEBYTECODE: '1' }
const VARIABLES = JSON.stringify({ runtime_env: { env_vars: { A: 'b' } } })

test('a program that was started after Ray does not wait', async (t) => {
  const cwd = await mkdtemp(join(tmpdir(), 'swarm-start-'))
  t.teardown(() => rm(cwd, { recursive: true }))
  const { stdout } = await promisify(execFile)('python3', ['-S', '-c', PROGRAM, '{}'], { cwd, env: ENV })
  t.is(stdout, 'begins\n[false, false]\n')
})

const cases: Array<[what: string, settings: object, env: Record<string, string>, needsHelpers: boolean]> = [
  ['nothing', {}, {}, false],
  ['a runtime environment', { runtime_env: { env_vars: { A: 'b' } } }, {}, true],
  ['variables that Ray lacks', {}, { RAY_JOB_CONFIG_JSON_ENV_VAR: VARIABLES }, true]
]
for (const [what, settings, more, needsHelpers] of cases)
  test(`with ${what}, ray.init waits until Ray is up and passes on output`, async (t) => {
    const cwd = await mkdtemp(join(tmpdir(), 'swarm-start-'))
    t.teardown(() => rm(cwd, { recursive: true }))
    const env = { ...ENV, SWARM_WAITS_FOR_RAY: '1', ...more }
    const child = spawn('python3', ['-S', '-c', PROGRAM, JSON.stringify(settings)], { cwd, env })
    const ended = once(child, 'close')
    const lines: string[] = []
    const output = createInterface({ input: child.stdout }).on('line', (line) => lines.push(line))
    await once(output, 'line')
    await writeFile(join(cwd, 'log'), '')
    await writeFile(join(cwd, 'up'), '')
    await new Promise((resolve) => setTimeout(resolve, 50))
    await writeFile(join(cwd, 'log'), 'text')
    t.deepEqual(await ended, [0, null])
    t.deepEqual(JSON.parse(lines[1] ?? ''), [true, 4])
    t.is(existsSync(join(cwd, 'helpers')), needsHelpers, 'the helper for runtime environments is asked for')
  })
