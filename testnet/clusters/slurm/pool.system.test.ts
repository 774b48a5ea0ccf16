import { until } from '../../local/process.ts'
import { begin, GPU_JOB, labOf, WAIT_MS } from './_lab.ts'
import { NEEDS, test } from './_test.ts'

const JOB = [...GPU_JOB, '--ray', 'none', '--', 'sh', '-c']

test(`${NEEDS} a pool starts from zero, finds its provider again after a crash, and returns to zero`, async (t) => {
  const { laptop, student, sh, slurm, emptied, leftovers } = await labOf(t)
  const start = () => slurm('pool', '--max', '1', '--idle', '20s')
  const { pid } = await start()
  t.is(await sh('squeue -h'), '')
  t.regex((await student.swarm('slurm', 'pool', '--max', '1')).stderr, /already running/)
  const job = begin(laptop, ...JOB, 'echo began $((6*7)); sleep 600')
  const [, id = ''] = await job.prints(/job (j-\w+)[^]*pool is starting 1 provider[^]*began 42/)

  await sh(`kill -9 ${pid}`)
  t.regex((await student.swarm('slurm', 'list')).stderr, /pool's node has exited/)
  await start()
  await until('its report', async () => (await slurm('list')).pool?.busy === 1, WAIT_MS)
  await laptop.ok('job', 'stop', id)
  t.regex(await laptop.ok(...JOB, 'echo again'), /again/)
  await emptied()
  t.is(await sh('squeue -h -t all | wc -l'), '1')
  t.is(await leftovers(), '')
  t.like(await slurm('stop'), { poolStopped: true })
})

test(`${NEEDS} a pool names the cause when providers cannot start`, async (t) => {
  const { cluster, laptop, student, slurm } = await labOf(t)
  const names = async (cause: RegExp): Promise<void> => {
    const job = begin(laptop, ...JOB, 'true')
    await job.prints(cause)
    t.regex((await slurm('list')).pool?.problem ?? '', cause)
    await laptop.swarm('job', 'stop', (await job.prints(/j-\w+/))[0])
  }
  t.regex((await student.swarm('slurm', 'pool', '--max', '1', '--', '-p', 'nope')).stderr, /invalid partition/)

  await slurm('pool', '--max', '1', '--scratch', '/usr/local')
  await names(/cannot write to \/usr\/local/)
  await slurm('stop')

  await slurm('pool', '--max', '1', '--', '-p', 'urgent')
  await cluster.login.sh('scontrol delete PartitionName=urgent')
  await names(/invalid partition/)
  await slurm('stop')

  await slurm('pool', '--max', '1')
  await cluster.stopController()
  const job = begin(laptop, ...JOB.toSpliced(1, 0, '--wait', '10m'), 'true')
  await job.prints(/Unable to contact slurm controller/)
  await cluster.startController()
  t.like(await job.ended, { code: 0 })
})
