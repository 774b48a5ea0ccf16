/** A process group or an MPI world connects all providers, or the run fails. `TEST_ROWS` selects rows by their titles. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { DOWNLOAD_MS, downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import { NEEDS, Stage, test as it } from '../local/_stage.ts'

const TORCH = 'torch==2.13.0'
const FILES = {
  'train.py': `
import os, sys, torch, torch.distributed as dist
def train(rank=-1, size=-1, at="env://"):
    dist.init_process_group("gloo", init_method=at, rank=rank, world_size=size)
    model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(4, 1))
    model(torch.ones(4)).backward()
    torch.optim.SGD(model.parameters(), lr=0.1).step()
    print("trained", flush=True)
    dist.destroy_process_group()
if __name__ == "__main__":
    os.environ.pop("TORCHELASTIC_USE_AGENT_STORE" if "own" in sys.argv else "", None)
    torch.multiprocessing.spawn(train, (2, "tcp://127.0.0.1:12355"), 2) if "own" in sys.argv else train()
`,
  // Each member meets only its neighbors, and only for a moment.
  'chain.py': `
import os, torch.distributed as dist
rank, hosts = int(os.environ["SWARM_NODE_RANK"]), os.environ["SWARM_NODE_IPS"].split(",")
for first in range(int(os.environ["LINKS"])):
    if rank - first in (0, 1):
        dist.init_process_group("gloo", init_method=f"tcp://{hosts[first]}:12355", rank=rank - first, world_size=2)
        dist.barrier()
        dist.destroy_process_group()
`,
  'world.c': `#include <mpi.h>
#include <unistd.h>
int main(int count, char **words) {
  MPI_Init(&count, &words);
  if (count > 1) sleep(2);
  return MPI_Finalize();
}
`
}
const NO_HOOKS = `env PYTHONPATH="$(python -c 'import torch; print(torch.__path__[0] + "/..")')" python -S`
const STANDALONE = 'torchrun --standalone train.py'

/** `early` fails before the training's first step. */
type Row = [title: string, packages: string, flags: string, script: string, verdict: 'right' | 'wrong' | 'early']
const ROWS: Row[] = [
  ['torchrun', TORCH, '--per-node', 'torchrun train.py', 'right'],
  ['--sync local', TORCH, '--sync local', 'torchrun train.py', 'right'],
  ['--standalone', TORCH, '--per-node', STANDALONE, 'early'],
  ['WORLD_SIZE=1', TORCH, '--per-node --env WORLD_SIZE=1', STANDALONE, 'right'],
  ['--no-strict', TORCH, '--per-node --no-strict', STANDALONE, 'wrong'],
  ['a launcher without a group', TORCH, '--per-node', 'torchrun --standalone --no-python true', 'right'],
  ['a group of its own', TORCH, '--per-node', 'python train.py own', 'early'],
  ['a group of its own under torchrun', TORCH, '--per-node', 'torchrun train.py own', 'early'],
  ['no hooks, a group of its own', TORCH, '--per-node', `${NO_HOOKS} train.py own`, 'wrong'],
  ['no hooks, a chain', TORCH, '--per-node --nodes 3 --env LINKS=2', `${NO_HOOKS} chain.py`, 'right'],
  ['a chain', TORCH, '--per-node --nodes 3 --env LINKS=2', 'python chain.py', 'right'],
  ['a broken chain', TORCH, '--per-node --nodes 3 --env LINKS=1', 'python chain.py', 'wrong'],
  ...['mpich', 'openmpi'].flatMap((mpi): Row[] => [
    [`${mpi}, a short world`, mpi, '--nodes 3', 'mpirun -n 3 ./world', 'right'],
    [`${mpi} without mpirun`, mpi, '--per-node', './world slow', 'wrong'],
    [`${mpi}, SWARM_MPI=local`, mpi, '--per-node --env SWARM_MPI=local', 'mpirun -n 1 ./world slow', 'right']
  ]),
  ['mpich on one provider', 'mpich', '', 'mpirun -ppn 2 -n 2 ./world slow', 'wrong'],
  // One of them is not the lead, and runs no program of its own.
  ...['rank0', 'rank1'].map(
    (host): Row => [
      `openmpi on ${host}`,
      'openmpi',
      '',
      `mpirun --map-by slot:OVERSUBSCRIBE -H ${host}:2 -n 2 ./world slow`,
      'wrong'
    ]
  )
]

let stage: Stage
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  const packages = await keptEnvironments('groups', await downloadWheels(TORCH, 'mpi4py\nmpich\nopenmpi\njax'))
  const env = (index: number) => ({ ...packages, SWARM_MESH: index === 0 ? 'streams' : 'auto' })
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 154, memoryMib: 2000, env })
})
test.after.always(async () => await (stage as Stage | undefined)?.down())

for (const [title, packages, flags, script, verdict] of ROWS)
  if (new RegExp(process.env['TEST_ROWS'] ?? '').test(title))
    it(`${NEEDS} ${title}: ${verdict}`, async (t) => {
      t.timeout(DOWNLOAD_MS)
      const dir = stage.folder('')
      for (const [file, text] of Object.entries({ ...FILES, 'requirements.txt': packages }))
        writeFileSync(join(dir, file), text)
      const words = [
        ...(flags.includes('--nodes') ? [] : ['--nodes', '2']),
        ...(packages === TORCH ? [] : ['--setup', 'mpicc world.c -o world']),
        ...flags.split(' ').filter(Boolean),
        ...['--wait', '5m', '--ray', 'none', '--working-dir', dir, '--output', stage.output(), '--', 'sh', '-c', script]
      ]
      const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', ...words)
      t.is(code, verdict === 'right' || flags.includes('--no-strict') ? 0 : 125, stdout + stderr)
      t.is(stderr.includes('did not connect all providers'), verdict !== 'right', stderr)
      if (verdict === 'early') t.regex(stdout + stderr, /so each would train a separate model/)
    })
