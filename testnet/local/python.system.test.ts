/** Providers whose own versions of Python differ, and which have both installed. All members of a job get the same one. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { DOWNLOAD_MS, DOWNLOADS } from '../../node/lease/environment/_downloads.ts'
import { ensureEnvironment } from '../../node/lease/environment/environment.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { makeIndex } from './_wheels.ts'

const NEW = '3.12'
const OLD = '3.11'

const folder = mkdtempSync(join(tmpdir(), 'swarm-python-'))
let stage: Stage

test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  // Not in this user's data directory, where the providers of other tests would find a second Python.
  const options = { dataDir: join(DOWNLOADS, 'swarm'), signal: AbortSignal.timeout(DOWNLOAD_MS) }
  for (const python of [NEW, OLD]) await ensureEnvironment({ ...options, python })
  const index = makeIndex(join(folder, 'wheels'), [{ name: 'tiny_dep', version: '1.2', text: 'value = 7\n' }])
  const env = (number: number): Record<string, string> => ({
    ...index,
    XDG_DATA_HOME: DOWNLOADS,
    SWARM_ENVIRONMENTS_DIR: join(folder, 'environments'),
    SWARM_PYTHON: number === 2 ? OLD : NEW
  })
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 7, memoryMib: 1536, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

/**
 * Prints the version of Python and a value of an installed package, in the program itself and in an actor on each
 * member.
 */
const PROGRAM = `import platform
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy
import tiny_dep


@ray.remote(num_cpus=0.1)
def there():
    import platform, tiny_dep
    return platform.python_version(), tiny_dep.value


ray.init()
print("driver", platform.python_version(), tiny_dep.value, flush=True)
for node in ray.nodes():
    where = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
    print("member", *ray.get(there.options(scheduling_strategy=where).remote()), flush=True)
`

/** Runs the program on so many nodes. */
async function run(nodes: number, ...flags: string[]) {
  const requirements = join(folder, 'requirements.txt')
  writeFileSync(requirements, 'tiny_dep\n')
  const what = ['--nodes', String(nodes), '--requirements', requirements, ...flags, '--json']
  const ended = await stage.swarm(stage.requester, ...stage.program(PROGRAM, what, { ray: true }))
  const result = JSON.parse(ended.stdout || '{}') as { view?: { output: string; members: Array<{ peer: string }> } }
  return { ...ended, view: result.view }
}

it(`${NEEDS} a job for Python ${NEW} gets it on all members, with an environment for that version`, async (t) => {
  const { code, stderr, view } = await run(3, '--python', NEW)
  t.is(code, 0, stderr)
  const log = readFileSync(join(view?.output ?? '', 'log.txt'), 'utf8')
  t.regex(log, /^driver 3\.12\.\d+ 7$/m)
  t.is(log.match(/^member 3\.12\.\d+ 7$/gm)?.length, 3, log)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} a job that asks for no Python gets one version on all members`, async (t) => {
  const { code, stderr, view } = await run(3)
  t.is(code, 0, stderr)
  const log = readFileSync(join(view?.output ?? '', 'log.txt'), 'utf8')
  const versions = log.match(/^member 3\.\d+/gm) ?? []
  t.is(versions.length, 3, log)
  t.is(new Set(versions).size, 1, log)
})
