/** `--total-gpus 6` on real providers that declare 4, 1 and 1 GPUs. The programs know nothing of Swarm. */
import ava from 'ava'
import { execa } from 'execa'
import type { JobView } from '../../node/jobs/job.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test as onStage } from '../local/_stage.ts'
import { near } from '../sync/_scripts.ts'
import { addMockToJob, buildMockCuda, type MockCuda, mockVariables, whyNoMockCuda } from './cuda/mock.ts'

const missing = await whyNoMockCuda()
const test = missing ? ava.serial.skip : onStage
const needs = missing ? `[${missing}]` : NEEDS

const GPUS = [1, 4, 1]
/** Each GPU of the largest provider comes with a quarter of its core and memory. */
const SHARE = ['--cpus', '0.2', '--memory', '900MB']
const TOTAL = ['--total-gpus', '6', ...SHARE, '--accept-claimed', '--min-driver', '0', '--min-compute', '0']
const BUILD_MS = 900_000

let stage: Stage
let mock: MockCuda
ava.before(async (t) => {
  if (missing || NEEDS.includes(':')) return
  t.timeout(BUILD_MS)
  mock = await buildMockCuda()
  stage = await Stage.up({
    providers: 3,
    requesters: 1,
    memoryMib: 4000,
    env: (index, role): Record<string, string> =>
      role === 'provider' ? { SWARM_CLAIM_GPUS: `L4:24GB:${GPUS[index % GPUS.length]}` } : {}
  })
})
ava.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

/** Runs a launcher on every member, with as many mock GPUs as the member has leased. */
async function train(program: string, launcher: string) {
  const folder = stage.folder(program)
  const flags = [...TOTAL, '--per-node', ...addMockToJob(mock, folder)]
  const script = `MOCK_CUDA_DEVICES=$SWARM_GPUS_PER_NODE exec ${launcher} main.py`
  const places = ['--working-dir', folder, '--output', stage.output()]
  return await stage.swarm(stage.requester, 'run', ...flags, ...places, '--', 'sh', '-c', script)
}

const RAY = `
import ray
ray.init()
assert ray.cluster_resources()["GPU"] == 6, ray.cluster_resources()
@ray.remote(num_gpus=1, num_cpus=0)
class Worker:
    def place(self): return ray.get_runtime_context().get_node_id(), str(ray.get_gpu_ids())
workers = [Worker.remote() for _ in range(6)]
print("GPUs", ray.cluster_resources()["GPU"], len(set(ray.get([worker.place.remote() for worker in workers]))))
`

test(`${needs} Ray sees six GPUs, and the plan and the job show each provider's count`, async (t) => {
  const { requester } = stage
  const flags = [...TOTAL, '--output', stage.output()]
  const run = stage.start(requester, ['run', ...flags, '--', 'python', 'main.py'], stage.folder(RAY))
  const job = await run.job()
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)
  t.regex(stdout, /GPUs 6\.0 6/)
  t.regex(stderr, /6 GPUs: 4 on \S+, 1 on \S+, 1 on \S+/)
  const listed = await stage.swarm(requester, 'ps', '--all', '--json')
  const view = (JSON.parse(listed.stdout) as { jobs: JobView[] }).jobs[0]
  t.like(view, { job, nodes: 3, totalGpus: 6, unitsPerJob: 6 })
  t.deepEqual(
    view?.members.map(({ units }) => units.length),
    [4, 1, 1]
  )
  const seven = ['run', ...TOTAL, '--total-gpus', '7', '--working-dir', 'none', '--', 'true']
  const tooMany = await stage.swarm(requester, ...seven)
  t.not(tooMany.code, 0)
  t.regex(tooMany.stderr, /7 GPUs needed, and the providers that fit have 6.*lower --total-gpus/s)
})

/** Each rank has its own rows, so a wrong rank or world size changes the weights. */
const DDP = `
import os, torch, torch.distributed as dist
dist.init_process_group("gloo")
torch.manual_seed(0)
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(4, 1))
optimizer = torch.optim.SGD(model.parameters(), 0.1)
torch.manual_seed(1 + dist.get_rank())
for step in range(5):
    optimizer.zero_grad()
    (model(torch.randn(8, 4)) - 1).square().mean().backward()
    optimizer.step()
places = [None] * dist.get_world_size()
dist.all_gather_object(places, "{RANK}:{LOCAL_RANK}/{LOCAL_WORLD_SIZE}".format(**os.environ))
if dist.get_rank() == 0:
    print("places", *places)
    print("weights", *model.module.weight[0].tolist())
dist.destroy_process_group()
`

const weightsIn = (output: string): number[] => /weights (.*)/.exec(output)?.[1]?.split(' ').map(Number) ?? []

test(`${needs} torchrun ends with the weights of six local ranks`, async (t) => {
  const { code, stdout, stderr } = await train(DDP, 'torchrun')
  t.is(code, 0, stderr)
  t.regex(stdout, /places 0:0\/4 1:1\/4 2:2\/4 3:3\/4 4:0\/1 5:0\/1/)
  const options = { cwd: stage.folder(DDP), env: mockVariables(mock, 0), timeout: TIMEOUT_MS }
  const launcher = ['-m', 'torch.distributed.run', '--standalone', '--local-addr', '127.0.0.1', '--nproc-per-node', '6']
  const expected = weightsIn((await execa(mock.python, [...launcher, 'main.py'], options)).stdout)
  t.is(expected.length, 4)
  for (const [at, weight] of expected.entries()) near(t, weightsIn(stdout)[at], weight, 1e-5)
})

const TRAINER = `
import torch, transformers
class Model(torch.nn.Linear):
    def forward(self, x, labels): return {"loss": (super().forward(x) - labels).square().mean()}
data = [{"x": torch.ones(2) * at / 24, "labels": torch.ones(1)} for at in range(24)]
settings = transformers.TrainingArguments("/tmp/out", num_train_epochs=1, per_device_train_batch_size=2,
    save_strategy="no", report_to="none", disable_tqdm=True)
trainer = transformers.Trainer(Model(2, 1), settings, train_dataset=data)
trainer.train()
print(f"rank {settings.process_index} of {settings.world_size} took {trainer.state.global_step} steps\\n", end="")
`

test(`${needs} accelerate gives the Trainer six ranks`, async (t) => {
  const { code, stdout, stderr } = await train(TRAINER, 'accelerate launch --num_processes 6')
  t.is(code, 0, stderr)
  t.deepEqual(stdout.match(/(?<=rank )\d(?= of 6 took 2 steps)/g)?.sort(), ['0', '1', '2', '3', '4', '5'], stdout)
})

const SEPARATE = `
import torch
torch.optim.SGD(torch.nn.Linear(4, 1).parameters(), 0.1).step()
`

const SAMPLER = `
import os, torch
torch.distributed.init_process_group("gloo")
node, size, local = (int(os.environ[name]) for name in ("GROUP_RANK", "LOCAL_WORLD_SIZE", "LOCAL_RANK"))
torch.utils.data.DistributedSampler(range(12), rank=node * size + local)
torch.distributed.barrier()
`

const LIGHTNING = `
import lightning
lightning.Fabric(accelerator="cuda", strategy="ddp").launch()
`

test(`${needs} a training whose ranks cannot be right fails, and names --nodes`, async (t) => {
  for (const [program, launcher, problem] of [
    [LIGHTNING, 'python', /expects 12 ranks.*--nodes/],
    [SEPARATE, 'python', /trains with 1 of 6 ranks.*--nodes/],
    [SAMPLER, 'torchrun', /reads the data as rank [12] of 6.*--nodes/]
  ] as const) {
    const { code, stdout, stderr } = await train(program, launcher)
    t.not(code, 0)
    t.regex(stdout + stderr, problem)
    t.regex(stderr.slice(stderr.lastIndexOf('last lines:')), /swarm: the providers of this job have 4, 1, 1 GPUs/)
  }
  await stage.checkHistory(t)
})
