import test from 'ava'
import { totalProblem } from '../../jobs/fields/total.ts'
import { paidUnits } from '../../jobs/prices/units.ts'
import type { UsageError } from '../command/errors.ts'
import { ProgramJobSchema, SubmitSchema } from '../schema/jobs.ts'
import { changedFields } from './requests.ts'
import { refuseRange } from './job/needs.ts'
import { readSubmission, type RunFlags, type Submission } from './job/submission.ts'

const read = (flags: RunFlags, command = 'torchrun -m train'): Submission =>
  readSubmission({ totalGpus: 6, perNode: true, workingDir: 'none', ...flags }, command.split(' '), {}, false)

test('a total asks for any GPUs or those of --gpus', (t) => {
  t.like(SubmitSchema.parse(read({})).needs, { totalGpus: 6, nodes: 1, gpus: { count: 1, models: [] } })
  t.like(read({ gpus: '24GB..' }).needs, { gpus: { count: 1, minMemoryGb: 24 } })
  t.is(paidUnits(read({}).needs), 6)
})

const REFUSED: Array<[flags: RunFlags, command: string, problem: RegExp, fix?: RegExp]> = [
  [{ nodes: 2 }, 'hostname', /chooses the number of providers/],
  [{ nodes: '1..4' as never }, 'hostname', /chooses the number of providers/],
  [{ maxNodes: 4 }, 'hostname', /chooses the number of providers/],
  [{ minNodes: 2 }, 'hostname', /restarts with all its GPUs/, /--min-nodes 1/],
  [{ gpus: 'A100:2' }, 'hostname', /--gpus asks for 2/],
  [{ gpus: '0' }, 'hostname', /for none/],
  [{ sync: 'local' }, 'torchrun -m train', /--sync needs the same number/],
  [{}, 'mpirun hostname', /mpirun needs the same number/],
  [{}, 'fabric run -m train', /Lightning needs the same number/],
  [{}, 'torchrun --nproc_per_node=6 -m train', /--nproc-per-node 6/],
  [{}, 'python -m torch.distributed.run --nnodes 3 -m train', /--nnodes 3/],
  [{}, 'torchrun --standalone -m train', /train separately/],
  [{}, 'accelerate launch --multi_gpu --num_processes 4 -m train', /4 processes on 6 GPUs/],
  [{}, 'accelerate launch --num_machines 2 -m train', /--num-machines 2/],
  [{}, 'deepspeed --num_gpus 2 --module train', /--num-gpus 2/],
  [{ perNode: false }, 'torchrun -m train', /only one of the providers/, /--per-node/],
  [{ perNode: false, ray: 'none' }, 'hostname', /without Ray/, /--per-node/],
  [{ perNode: false, image: 'python:3.12' }, 'hostname', /without Ray/, /--per-node/]
]

for (const [flags, command, problem, fix = /--nodes/] of REFUSED)
  test(`refused: ${JSON.stringify(flags)} ${command}`, (t) => {
    t.regex(t.throws<UsageError>(() => read(flags, command), { message: problem }).hint ?? '', fix)
  })

const ACCEPTED: Array<[flags: RunFlags, command: string]> = [
  [{}, 'torchrun --nproc-per-node gpu -m train'],
  [{}, 'torchrun -m train --nnodes 2 --standalone'],
  [{}, 'accelerate launch --num_processes 6 -m train'],
  [{ env: ['WORLD_SIZE=1'] }, 'torchrun --standalone -m train'],
  [{ minNodes: 1 }, 'torchrun -m train'],
  [{ minDriver: '580' }, 'hostname']
]

for (const [flags, command] of ACCEPTED)
  test(`accepted: ${JSON.stringify(flags)} ${command}`, (t) => {
    t.notThrows(() => read(flags, command))
  })

test('Slurm scripts, split models and workloads refuse a total', (t) => {
  const job = SubmitSchema.parse(read({}))
  t.regex(totalProblem({ ...job, command: ['sh', '-c', 'python3 -m _swarm_slurm sbatch a'] })?.[0] ?? '', /Slurm/)
  t.regex(totalProblem({ ...job, split: {} })?.[0] ?? '', /split model/)
  t.regex(ProgramJobSchema.safeParse(job).error?.message ?? '', /not to maps/)
  t.throws(() => refuseRange({ totalGpus: 6 }), { message: /not to maps/ })
})

test('--nodes and --total-gpus replace each other when a job is repeated', (t) => {
  t.deepEqual(changedFields({ totalGpus: 6 }, { nodes: '2' }), { nodes: '2' })
  t.deepEqual(changedFields({ nodes: 1, maxNodes: 4 }, { totalGpus: '6' }), { totalGpus: '6' })
  t.deepEqual(changedFields({ totalGpus: 6 }, { nodes: null }), { totalGpus: 6 })
})
