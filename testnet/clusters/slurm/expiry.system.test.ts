import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../../local/process.ts'
import { begin, GPU_JOB, labIn, LIVES, WAIT_MS } from './_lab.ts'
import { clusterOf, NEEDS, test } from './_test.ts'

const LIMIT_MINUTES = 20

/** A job that can move is accepted only while ten minutes remain, so the test skips them on the nodes' wall clocks. */
function skippingClock(folder: string) {
  const module = join(folder, 'clock.cjs')
  const offset = join(folder, 'offset')
  const source = `const { now } = Date, { readFileSync } = require('node:fs')
    Date.now = () => now() + Number(readFileSync('${offset}', 'utf8'))`
  const skip = (minutes: number): void => {
    writeFileSync(`${offset}.new`, String(minutes * 60_000))
    renameSync(`${offset}.new`, offset)
  }
  writeFileSync(module, source)
  skip(0)
  return { env: { NODE_OPTIONS: `--require ${module}` }, skip }
}

test(`${NEEDS} a provider leaves before Slurm's time limit, and its job moves`, async (t) => {
  const cluster = await clusterOf(t)
  const clock = skippingClock(cluster.site.folder)
  const { laptop, student, sh, slurm } = await labIn(cluster, clock.env)
  await laptop.write({ 'main.py': LIVES })
  t.regex((await student.swarm('slurm', 'start', '--time', '15', '--dry-run')).stderr, /swarm run --max-time 8m/)
  await slurm('start', '--time', String(LIMIT_MINUTES))
  const job = begin(laptop, ...GPU_JOB, '--ray', 'none', '--min-nodes', '1', '--', 'python', 'main.py', '2')
  await job.prints(/life 1/)
  await slurm('start')

  // Four to five minutes then remain, for Slurm as for the provider.
  const minutes = Number.parseInt(await sh('squeue -h -j 1 -o %M')) + 5
  await cluster.login.sh(`scontrol update JobId=1 TimeLimit=${minutes}`)
  clock.skip(LIMIT_MINUTES - minutes)
  const state = () => sh('sleep 0.5; squeue -h -t all -j 1 -o %T')
  await until('the end of the allocation', async () => !/ING/.test(await state()), WAIT_MS)
  t.is(await state(), 'COMPLETED')
  t.regex((await job.prints(/life 1[^]*life \d/))[0], /finished in life 2$/)
  t.is((await job.ended).code, 0)
})
