import { GPU_JOB, labIn } from './_lab.ts'
import { clusterOf, NEEDS, test } from './_test.ts'

test(`${NEEDS} a pool serves a managed network with a ticket, and is no member`, async (t) => {
  const { laptop, slurm, emptied } = await labIn(await clusterOf(t), {}, { isManaged: true })
  await slurm('pool', '--max', '1', '--idle', '5s')
  t.regex(await laptop.ok(...GPU_JOB, '--ray', 'none', '--', 'sh', '-c', 'echo $((6*7))'), /42/)
  t.is((await laptop.json<{ members: unknown[] }>('network', 'members')).members.length, 1)
  await emptied()
  t.like(await slurm('stop'), { poolStopped: true })
})
