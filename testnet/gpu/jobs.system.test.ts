/** A training script that knows neither Swarm nor the CUDA mock, on real nodes. */
import ava from 'ava'
import { execa } from 'execa'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test as onStage } from '../local/_stage.ts'
import { near } from '../sync/_scripts.ts'
import { addMockToJob, buildMockCuda, mockVariables, whyNoMockCuda } from './cuda/mock.ts'

const missing = await whyNoMockCuda()
const test = missing ? ava.serial.skip : onStage

/** The ranks share one batch, so the losses do not depend on their number. A job waits after its checkpoint. */
const TRAINING = `
import os, time, torch, torch.distributed as dist
device, rank, world = "cuda" if torch.cuda.is_available() else "cpu", 0, 1
torch.manual_seed(0)
x, y = torch.randn(8, 4).to(device), torch.randn(8, 1).to(device)
model = net = torch.nn.Linear(4, 1).to(device)
if "RANK" in os.environ:
    dist.init_process_group("nccl")
    model, rank, world = torch.nn.parallel.DistributedDataParallel(net), dist.get_rank(), dist.get_world_size()
optimizer, done = torch.optim.AdamW(net.parameters(), 0.1), 0
if os.path.exists("checkpoint.pt"):
    weights, moments, done = torch.load("checkpoint.pt")
    net.load_state_dict(weights), optimizer.load_state_dict(moments)
for step in range(done + 1, 7):
    optimizer.zero_grad()
    (model(x) - y)[rank::world].square().mean().backward()
    optimizer.step()
    if rank == 0 and step == 3: torch.save((net.state_dict(), optimizer.state_dict(), step), "checkpoint.pt")
    if rank == 0: print(f"step {step} on {world} {device}: {(net(x) - y).square().mean().item()}", flush=True)
    if world > 1 and step == 3: time.sleep(600)
if world > 1: dist.destroy_process_group()
`

test(`${missing ? `[${missing}]` : NEEDS} torchrun on two providers resumes a CUDA checkpoint, with the losses of the CPU`, async (t) => {
  const mock = await buildMockCuda()
  const stage = await Stage.up({ providers: 3, requesters: 1 })
  t.teardown(async () => await stage.down())
  const { requester } = stage
  const folder = stage.folder(TRAINING)
  const needs = ['--nodes', '2', '--per-node', '--min-nodes', '2', '--cpus', '1', '--memory', '1500MB']
  const flags = [...needs, ...addMockToJob(mock, folder), '--output', stage.output()]
  const run = stage.start(requester, ['run', ...flags, '--', 'torchrun', 'main.py'], folder)
  const job = await run.job()
  await run.waitFor('stdout', /step 3 on 2 cuda/)
  const { lead } = await stage.waitForProgram(requester, job)
  await stage.waitForJobEvent(lead, job, 'saving:saved')
  const replaced = await stage.swarm(requester, 'job', 'replace', job, lead.name, '--now')
  t.is(replaced.code, 0, replaced.stderr)
  await run.waitFor('stdout', /step 6 /)
  const { code, stdout, stderr } = await run.ended
  t.is(code, 0, stderr)

  const options = { cwd: stage.folder(TRAINING), env: mockVariables(mock, 0), timeout: TIMEOUT_MS }
  const expected = (await execa(mock.python, ['main.py'], options)).stdout.match(/(?<=on 1 cpu: )\S+/g) ?? []
  const losses = stdout.match(/(?<=on 2 cuda: )\S+/g) ?? []
  t.is(losses.length, 6, stdout)
  for (const [at, loss] of losses.entries()) near(t, Number(loss), Number(expected[at]), 1e-4)
})
