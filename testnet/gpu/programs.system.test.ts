/** The fine-tuning program, scalars, reports and results of maps: each on the CUDA mock against its run on the CPU. */
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { openJobApi } from '../../node/files/job-api/_listener.ts'
import { type ProgramReport, Reporter, reportRoute } from '../../node/files/job-api/report.ts'
import { ScalarCollector } from '../../node/files/job-api/scalars.ts'
import { HELPERS, near, suite } from '../sync/_scripts.ts'
import type { Ranks } from '../sync/ranks.ts'

const ROOT = join(import.meta.dirname, '../..')

const { test, close } = suite(['peft'], { mockCuda: true })
ava.after.always(close)

async function run<T>(lab: Ranks, gpus: number, script: string, env: Record<string, string> = {}): Promise<T> {
  const [result] = await lab.results<T>({ mode: 'ddp', nodes: 1, gpus, script: HELPERS + script, env })
  return result as T
}

/** Local files replace the job's datasets and storage. The second run finds the first checkpoint of the first run. */
const FINE_TUNING = `
import mock_cuda, pathlib, runpy, shutil, swarm
from safetensors.torch import load_file
example = "${ROOT}/testnet/examples/fine-tune-service"
runpy.run_path(shutil.copy(f"{example}/make_model.py", "."))
os.environ.update(BASE_MODEL="model", N_EPOCHS="3", LEARNING_RATE_MULTIPLIER="20", CHECKPOINT_SECONDS="0")
swarm.data.names = lambda: ["training", "validation"]
swarm.data.files = lambda _: iter([f"{example}/pirate.jsonl"])
checkpoint = pathlib.Path("checkpoint")
swarm.storage.get = lambda _: checkpoint.read_bytes()
swarm.storage.put = lambda _, data: checkpoint.exists() or checkpoint.write_bytes(data)
program = "${ROOT}/node/workloads/fine-tuning/program"
sys.path.insert(0, program)
sys.dont_write_bytecode = True
def tune(output):
    os.environ["SWARM_OUTPUT"], steps = output, []
    swarm.report = lambda step, **_: steps.append(step)
    runpy.run_path(f"{program}/finetune.py", run_name="__main__")
    losses = [row[key] for row in json.load(open(f"{output}/result.json"))["metrics"] for key in row if key != "step"]
    adapter = digest(each for _, each in sorted(load_file(f"{output}/adapter/adapter_model.safetensors").items()))
    return {"firstStep": steps[0], "losses": losses, "adapter": adapter, "usedGpu": mock_cuda.counters().launches > 0}
result([tune("whole"), tune("resumed")])
`

interface Tuned {
  firstStep: number
  losses: number[]
  adapter: string
  usedGpu: boolean
}

test('fine-tuning on a GPU has the losses of the CPU, and the same adapter after it resumes', async (t, lab) => {
  const [cpu] = await run<[Tuned]>(lab, 0, FINE_TUNING)
  const [gpu, resumed] = await run<[Tuned, Tuned]>(lab, 1, FINE_TUNING)
  t.deepEqual([cpu.usedGpu, gpu.usedGpu], [false, true])
  t.true(Math.min(...cpu.losses) < 0.8 * Math.max(...cpu.losses), cpu.losses.join())
  // The GPU computes in bfloat16.
  for (const [at, loss] of cpu.losses.entries()) near(t, gpu.losses[at], loss, 0.03)
  t.deepEqual(resumed, { ...gpu, firstStep: 2 })
})

const LOGGING = `
for name in ("RANK", "LOCAL_RANK", "WORLD_SIZE"): del os.environ[name]
import _swarm_hooks, lightning, transformers
class Model(nn.Linear):
    def forward(self, x, labels): return {"loss": (super().forward(x) - labels).square().mean()}
torch.manual_seed(0)
model, data = Model(2, 1), [{"x": torch.ones(2) * at, "labels": torch.ones(1)} for at in range(8)]
arguments = transformers.TrainingArguments("out", report_to="none", logging_steps=1, learning_rate=0.1)
transformers.Trainer(model, arguments, train_dataset=data).train()
logger = lightning.fabric.loggers.CSVLogger("csv")
logger.log_metrics({"norm": model.weight.norm()}, 3)
result(model.weight.device.type)
`

async function scalars(t: ExecutionContext, lab: Ranks, gpus: number): Promise<number[]> {
  const sent: number[] = []
  const collector = new ScalarCollector(({ curves }) => {
    for (const { tag, values } of curves) if (['loss', 'norm'].includes(tag)) sent.push(...values.map(Number))
  })
  t.teardown(() => collector.stop())
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(collector.route)
  t.is(await run(lab, gpus, LOGGING, { SWARM_API: url }), gpus === 0 ? 'cpu' : 'cuda')
  collector.flush()
  return sent
}

test('the Trainer and a logger of Lightning send the scalars of the CPU run', async (t, lab) => {
  const [cpu, gpu] = await Promise.all([scalars(t, lab, 0), scalars(t, lab, 1)])
  t.is(gpu.length, 4)
  for (const [at, value] of gpu.entries()) near(t, cpu[at], value, 1e-4)
})

const REPORT = `
import swarm, warnings
from swarm._pieces import _plain
swarm._report._TIMEOUT_S = 120
warnings.simplefilter("error")
x = torch.tensor([0.25, 0.5], device="cuda:1", requires_grad=True)
swarm.report(step=torch.tensor(7).cuda(), loss=x.sum(), half=x[0].bfloat16())
result(_plain(x))
`

test('reports and results of maps take CUDA tensors that require gradients', async (t, lab) => {
  const sent: ProgramReport[] = []
  const reporter = new Reporter((report) => void sent.push(report))
  t.teardown(() => reporter.stop())
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(reportRoute(reporter))
  t.deepEqual(await run(lab, 2, REPORT, { SWARM_API: url }), [0.25, 0.5])
  reporter.flush()
  t.deepEqual(sent, [{ step: 7, metrics: { loss: 0.75, half: 0.25 } }])
})
