/** Jobs get the Ray that they declare. The releases come from the package index of this machine. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { DOWNLOAD_MS, downloadWheels, indexOf } from '../../node/lease/environment/_downloads.ts'
import { RAY_VERSION } from '../../node/lease/environment/versions.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

const OLDEST = '2.52.0'
const EXTRAS = 'data,train,tune'
/** Two providers build an environment, and each library starts several processes. */
const JOB_MS = 6 * 60_000

const TASKS = `
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On

ray.init()
version = ray.remote(lambda: __import__("ray").__version__)
tasks = [version.options(scheduling_strategy=On(node["NodeID"], soft=False)).remote() for node in ray.nodes()]
print("versions:", ray.__version__, *ray.get(tasks))
`

const LIBRARIES = `${TASKS}
import swarm
from ray import train, tune
from ray.train.v2.api.data_parallel_trainer import DataParallelTrainer

rows = ray.data.range(10, override_num_blocks=2).map(lambda row: {"id": row["id"] * 2})
print("data:", sum(row["id"] for row in rows.take_all()))

def loop():
    import tempfile
    with tempfile.TemporaryDirectory() as folder:
        open(f"{folder}/model", "w").close()
        train.report({"workers": train.get_context().get_world_size()}, train.Checkpoint.from_directory(folder))

scaling = train.ScalingConfig(num_workers=len(ray.nodes()))
result = DataParallelTrainer(loop, scaling_config=scaling, run_config=swarm.train.run_config("train")).fit()
print("train:", result.metrics["workers"])

space = {"x": tune.grid_search([2, 3])}
tuner = tune.Tuner(lambda config: {"y": config["x"] ** 2}, param_space=space, run_config=swarm.tune.run_config("tune"))
print("tune:", *sorted(each.metrics["y"] for each in tuner.fit()))
`

const folder = mkdtempSync(join(tmpdir(), 'swarm-ray-versions-'))
let stage: Stage
let wheels = ''
let newest = ''

test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  const others = [`==${OLDEST}`, `>${RAY_VERSION}`].map((range) => `ray[default,${EXTRAS}]${range}`)
  wheels = await downloadWheels(...others, `ray[default]==${RAY_VERSION}`)
  const versions = readdirSync(wheels).flatMap((name) => /^ray-([\d.]+)-/.exec(name)?.[1] ?? [])
  newest = versions.find((version) => version !== OLDEST && version !== RAY_VERSION) ?? ''
  const env = () => ({ ...indexOf(wheels), SWARM_ENVIRONMENTS_DIR: join(folder, 'environments') })
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 47, cpus: 2, memoryMib: 3000, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

/** Runs a program beside a `requirements.txt`, and returns all that the command printed. */
async function run(t: ExecutionContext, program: string, requirements: string, flags: string[]) {
  t.timeout(JOB_MS)
  const dir = stage.folder(program)
  writeFileSync(join(dir, 'requirements.txt'), requirements)
  const places = ['--working-dir', dir, '--output', stage.output()]
  const running = stage.start(stage.requester, ['run', '--cpus', '1', ...places, ...flags, '--', 'python', 'main.py'])
  const { code, stdout, stderr } = await running.ended
  const printed = `${stdout}\n${stderr}`
  t.is(code, 0, printed)
  return printed
}

function expectLines(t: ExecutionContext, printed: string, lines: string[]): void {
  for (const line of lines) t.true(printed.includes(`${line}\n`), `${line}\n${printed}`)
}

it(`${NEEDS} the oldest Ray runs tasks, Data, Train and Tune on two providers`, async (t) => {
  const printed = await run(t, LIBRARIES, `ray[${EXTRAS}]==${OLDEST}`, ['--nodes', '2', '--min-nodes', '1'])
  expectLines(t, printed, [`versions: ${OLDEST} ${OLDEST} ${OLDEST}`, 'data: 90', 'train: 2', 'tune: 4 9'])
  t.notRegex(printed, /^packages /m)
})

it(`${NEEDS} a range that excludes the provider's Ray gets the newest, with its libraries`, async (t) => {
  const printed = await run(t, LIBRARIES, `ray[${EXTRAS}]>${RAY_VERSION}`, ['--nodes', '2'])
  expectLines(t, printed, [`versions: ${newest} ${newest} ${newest}`, 'data: 90', 'train: 2', 'tune: 4 9'])
})

it(`${NEEDS} --ray replaces the project's version`, async (t) => {
  const printed = await run(t, TASKS, `ray==${newest}`, ['--ray', OLDEST])
  expectLines(t, printed, [`versions: ${OLDEST} ${OLDEST}`])
})

it(`${NEEDS} under --ray none, a program starts the Ray that it declares, with a token`, async (t) => {
  const program = `${TASKS}\nimport os\nprint("auth:", os.environ["RAY_AUTH_MODE"])`
  const printed = await run(t, program, `ray==${newest}`, ['--ray', 'none'])
  expectLines(t, printed, [`versions: ${newest} ${newest}`, 'auth: token'])
})

it(`${NEEDS} with --no-strict, a release that the index lacks gives the provider's Ray, and a reported difference`, async (t) => {
  const printed = await run(t, TASKS, 'ray==2.53.0', ['--no-strict'])
  expectLines(t, printed, [`versions: ${RAY_VERSION} ${RAY_VERSION}`])
  t.regex(printed, /^packages +ray .*2\.53\.0/m)
})
