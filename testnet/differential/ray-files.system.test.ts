/** Ray's libraries with local paths give the same answers on two providers as on one. */
import { globSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { DOWNLOAD_MS, downloadPackages } from '../../node/lease/environment/_downloads.ts'
import { RAY_VERSION } from '../../node/lease/environment/versions.ts'
import { NEEDS, siteOf, test } from '../rootless/_test.ts'
import type { TestMachine } from '../rootless/machine.ts'

const PROGRAM = readFileSync(new URL('./fixtures/ray_files.py', import.meta.url), 'utf8')
const ANSWERS = {
  written: [0, 1, 2, 3, 4, 5, 6, 7],
  uploaded: [1, 3],
  converted: [0, 1, 2, 3, 4, 5, 6, 7],
  shards: { shard0: 'first 1, then 0', shard1: 'first 0, then 1' },
  trials: [4, 9],
  best: 'model 3'
}
const LOAD = `
import os
from ray import train, tune
best = tune.ExperimentAnalysis(os.path.abspath("ray_results/tune")).get_best_trial("y", "max")
print(open(best.checkpoint.path + "/model").read())
print(open(train.Result.from_path(os.path.abspath("ray_results/train")).checkpoint.path + "/shard0").read())
`
/** A task on each member writes a file through the program's file system. */
const WRITERS = `
import os, ray, pyarrow.fs
ray.init()
files = pyarrow.fs.LocalFileSystem()
write = ray.remote(lambda name: files.open_output_stream(name).close())
for node in ray.nodes() if os.environ.get("NODE_RANK", "0") == "0" else []:
    ray.get(write.options(resources={"node:" + node["NodeManagerAddress"]: 0.01}).remote(node["NodeID"] + ".part"))
`

/** Starts the providers, and returns the one that submits the jobs. */
async function open(t: ExecutionContext, nodes: number, sandbox: string): Promise<TestMachine> {
  t.timeout(DOWNLOAD_MS)
  const site = siteOf(t)
  const start = async (name: string): Promise<TestMachine> =>
    await (await site[sandbox === 'full' ? 'root' : 'user'](name, { env: { SWARM_SANDBOX: sandbox } })).start()
  const anna = await start('anna')
  if (nodes === 2) await (await start('ben')).invite(anna)
  return anna
}

/** Returns the directory with the results of all providers. */
async function run(machine: TestMachine, flags: string[]): Promise<string> {
  const output = join(machine.place.home, 'results')
  rmSync(output, { recursive: true, force: true })
  const patience = ['--wait=2m', '--timeout=bids=50s', '--timeout=start=5m']
  await machine.ok('run', '-y', '--strict', ...patience, '--output', output, ...flags, '--', 'python', 'main.py')
  return output
}

const ROWS = [
  { nodes: 1, sandbox: 'full', ray: `==${RAY_VERSION}` },
  { nodes: 2, sandbox: 'full', ray: `>${RAY_VERSION}` },
  { nodes: 2, sandbox: 'userns', ray: '==2.52.0' },
  { nodes: 2, sandbox: 'process', ray: `==${RAY_VERSION}` }
] as const

for (const { nodes, sandbox, ray } of ROWS)
  test(`${NEEDS} Data, Train and Tune: --nodes ${nodes}, sandbox ${sandbox}, ray${ray}`, async (t) => {
    const machine = await open(t, nodes, sandbox)
    await machine.write({
      'main.py': PROGRAM,
      'requirements.txt': `ray[data,train,tune]${ray}`,
      'input/unchanged.csv': 'id\n1\n',
      'input/changed.csv': 'id\n2\n'
    })
    const output = await run(machine, [`--nodes=${nodes}`])
    const [answers = ''] = globSync(join(output, '*/answers.json'))
    t.deepEqual(JSON.parse(readFileSync(answers, 'utf8')), ANSWERS)
    const cwd = dirname(answers)
    for (const name of ['table', 'converted', 'ray_results'])
      t.deepEqual(globSync(join(output, '*', name)), [join(cwd, name)])
    if (nodes === 1 || ray !== `==${RAY_VERSION}`) return
    const env = { PYTHONPATH: await downloadPackages([`ray[tune]${ray}`]) }
    const { stdout } = await execa('python3', ['-c', LOAD], { cwd, env })
    t.is(stdout, `${ANSWERS.best}\n${ANSWERS.shards.shard0}`, 'the experiments load without Swarm')
  })

test(`${NEEDS} ~/ray_results stays on the provider with SWARM_RAY_RESULTS=0`, async (t) => {
  const machine = await open(t, 1, 'full')
  await machine.write({ 'main.py': 'import os\nos.system("mkdir ~/ray_results; touch ~/ray_results/state model")' })
  const output = await run(machine, ['--ray=none', '--env', 'SWARM_RAY_RESULTS=0'])
  t.deepEqual(globSync('anna/*', { cwd: output }), ['anna/model'])
})

test(`${NEEDS} writes stay on each member with SWARM_LEAD_FILES=0 and with --per-node`, async (t) => {
  const machine = await open(t, 2, 'full')
  await machine.write({ 'main.py': WRITERS, 'requirements.txt': 'pyarrow' })
  const countWriters = async (...flags: string[]): Promise<number> => {
    const output = await run(machine, ['--nodes', '2', ...flags])
    return new Set(globSync(join(output, '*/*.part')).map(dirname)).size
  }
  t.is(await countWriters(), 1)
  t.is(await countWriters('--env', 'SWARM_LEAD_FILES=0'), 2)
  t.is(await countWriters('--per-node'), 2)
})
