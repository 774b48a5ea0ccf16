import { until } from '../../local/process.ts'
import { begin, GPU_JOB, labOf, LIVES } from './_lab.ts'
import { NEEDS, test } from './_test.ts'

test(`${NEEDS} a provider leaves before Slurm's time limit, and its job moves`, async (t) => {
  const { laptop, student, sh, slurm } = await labOf(t)
  await laptop.write({ 'main.py': LIVES })
  // A job that can move is accepted while ten minutes remain.
  t.regex((await student.swarm('slurm', 'start', '--time', '15')).stderr, /swarm run --max-time 8m/)
  const job = begin(laptop, ...GPU_JOB, '--ray', 'none', '--min-nodes', '1', '--', 'python', 'main.py', '2')
  await job.prints(/life 1/)
  await slurm('start')
  const state = () => sh('sleep 2; squeue -h -t all -j 1 -o %T')
  t.timeout(20 * 60_000)
  await until('the end of the allocation', async () => !/ING/.test(await state()), 16 * 60_000)
  t.is(await state(), 'COMPLETED')
  await job.prints(/finished in life 2/)
  t.is((await job.ended).code, 0)
})
