/** Ray's libraries with local paths give the same answers on two providers as on one. */
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { DOWNLOAD_MS, downloadPackages, indexOf } from '../../node/lease/environment/_downloads.ts'
import { RAY_VERSION } from '../../node/lease/environment/versions.ts'
import { downloadRayReleases, EXTRAS, OLDEST } from '../local/_ray-releases.ts'
import { NEEDS, Stage, test as it } from '../local/_stage.ts'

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

const folder = mkdtempSync(join(tmpdir(), 'swarm-ray-files-'))
test.after.always(() => rmSync(folder, { recursive: true, force: true }))

async function open(t: ExecutionContext, sandbox: 'full' | 'userns' | 'process'): Promise<Stage> {
  t.timeout(DOWNLOAD_MS)
  const { wheels } = await downloadRayReleases()
  const env = () => ({ ...indexOf(wheels), SWARM_ENVIRONMENTS_DIR: join(folder, sandbox) })
  const stage = await Stage.up({ providers: 2, requesters: 1, memoryMib: 4000, sandbox, env })
  t.teardown(async () => await stage.down())
  return stage
}

/** Returns the directory with the results of all providers. */
async function run(t: ExecutionContext, stage: Stage, program: string, ray: string, flags: string[]): Promise<string> {
  const [dir, output] = [stage.folder(program), stage.output()]
  writeFileSync(join(dir, 'requirements.txt'), `ray[${EXTRAS}]${ray}`)
  mkdirSync(join(dir, 'input'))
  writeFileSync(join(dir, 'input/unchanged.csv'), 'id\n1\n')
  writeFileSync(join(dir, 'input/changed.csv'), 'id\n2\n')
  const args = ['run', '--strict', '--working-dir', dir, '--output', output, ...flags, '--', 'python', 'main.py']
  const { code, stdout, stderr } = await stage.start(stage.requester, args).ended
  t.is(code, 0, stdout + stderr)
  return output
}

const ROWS = [
  { nodes: 1, sandbox: 'full', ray: `==${RAY_VERSION}` },
  { nodes: 2, sandbox: 'full', ray: `>${RAY_VERSION}` },
  { nodes: 2, sandbox: 'userns', ray: `==${OLDEST}` },
  { nodes: 2, sandbox: 'process', ray: `==${RAY_VERSION}` }
] as const

for (const { nodes, sandbox, ray } of ROWS)
  it(`${NEEDS} Data, Train and Tune: --nodes ${nodes}, sandbox ${sandbox}, ray${ray}`, async (t) => {
    const output = await run(t, await open(t, sandbox), PROGRAM, ray, ['--nodes', String(nodes)])
    const [answers = ''] = globSync(join(output, '*/answers.json'))
    t.deepEqual(JSON.parse(readFileSync(answers, 'utf8')), ANSWERS)
    const cwd = dirname(answers)
    for (const name of ['table', 'converted', 'ray_results'])
      t.deepEqual(globSync(join(output, '*', name)), [join(cwd, name)])
    if (ray !== `==${RAY_VERSION}`) return
    const env = { PYTHONPATH: await downloadPackages([`ray[tune]${ray}`]) }
    const { stdout } = await execa('python3', ['-c', LOAD], { cwd, env })
    t.is(stdout, `${ANSWERS.best}\n${ANSWERS.shards.shard0}`, 'the experiments load without Swarm')
  })

it(`${NEEDS} writes stay on each member with SWARM_LEAD_FILES=0 and with --per-node`, async (t) => {
  const stage = await open(t, 'full')
  const countWriters = async (...flags: string[]): Promise<number> => {
    const output = await run(t, stage, WRITERS, `==${RAY_VERSION}`, ['--nodes', '2', ...flags])
    return new Set(globSync(join(output, '*/*.part')).map(dirname)).size
  }
  t.is(await countWriters(), 1)
  t.is(await countWriters('--env', 'SWARM_LEAD_FILES=0'), 2)
  t.is(await countWriters('--per-node'), 2)
})
