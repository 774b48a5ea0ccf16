import { begin, GPU_JOB, labOf, LIVES } from './_lab.ts'
import { NEEDS, test } from './_test.ts'

for (const [sandbox = '', ...flags] of [['userns'], ['process', '--ray', 'none']]) {
  test(`${NEEDS} in the ${sandbox} sandbox, a job saves and moves at scancel and at preemption`, async (t) => {
    const { laptop, sh, slurm, leftovers, saverRuns } = await labOf(t)
    const start = async () => (await slurm('start', '--sandbox', sandbox)).allocations[0]?.id
    await laptop.write({ 'main.py': LIVES })
    const first = await start()
    const job = begin(laptop, ...GPU_JOB, ...flags, '--min-nodes', '1', '--', 'python', 'main.py', '3')
    await job.prints(/life 1/)
    await saverRuns()
    await sh(`scancel ${first}`)
    await start()
    t.is((await job.prints(/life 1[^]*life (\d)/))[1], '2')
    await sh('sbatch --wait --partition urgent --gres gpu:4 --wrap true')
    t.is(await leftovers(), '')
    await start()
    t.is((await job.prints(/life 2[^]*life (\d)/))[1], '3')
    t.is((await job.ended).code, 0)
  })
}

test(`${NEEDS} without a token, providers join her own node, and the next one cleans up after SIGKILL`, async (t) => {
  const { cluster, student, slurm, emptied, leftovers } = await labOf(t)
  Object.assign(student.place.env, { SWARM_JOIN_TOKEN: '', SWARM_SANDBOX: 'process' })
  await slurm('start')
  await begin(student, ...GPU_JOB, '--ray', 'none', '--', 'sh', '-c', 'echo began $((6*7)); sleep 600').prints(
    /began 42/
  )
  // `scancel --signal KILL` would send SIGTERM first.
  await cluster.compute.sh('pids=$(ps -u student -o pid=); kill -STOP $pids || true; kill -KILL $pids || true')
  await emptied()
  t.regex(await leftovers(), /swarm-slurm-/)
  await slurm('start')
  await slurm('stop')
  t.is(await leftovers(), '')
  t.is((await student.ok('token', 'list', '--json')).match(/"expiresAt"/g)?.length, 1)
})

test(`${NEEDS} a start that fails names its cause and holds nothing`, async (t) => {
  const { laptop, student, token, emptied } = await labOf(t)
  const fails = async (cause: RegExp, ...args: string[]): Promise<void> => {
    const { code, stderr } = await student.swarm('slurm', 'start', ...args)
    t.not(code, 0)
    t.regex(stderr, cause)
  }
  await fails(/add --sandbox auto/, '--sandbox', 'full')
  await fails(/invalid partition specified: nope/, '--', '-p', 'nope')
  await fails(/--time .*\(Partition\w+\)/, '--', '-p', 'short')
  await fails(/cannot write to \/usr\/local.*--scratch/, '--scratch', '/usr/local')
  await fails(/compute node cannot write to \/tmp\/unshared/, '--data-dir', '/tmp/unshared')
  student.place.env['SWARM_CLAIM_GPUS'] = ''
  await fails(/GPUs were not found/)
  await laptop.ok('token', 'revoke', token)
  await fails(/revoked/, '--gpus', '0')
  t.regex(await student.ok('slurm', 'list'), /GPUs were not found[^]*revoked/)
  await emptied()
})

test(`${NEEDS} a program that exits with 0 on SIGTERM before its node gets one has not succeeded`, async (t) => {
  const { cluster, laptop, slurm } = await labOf(t)
  await slurm('start')
  const program = 'trap "exit 0" TERM; echo began $((6*7)); sleep 600 & wait; true'
  const job = begin(laptop, ...GPU_JOB, '--', 'sh', '-c', program)
  await job.prints(/began 42/)
  // As scancel does on a busy machine.
  await cluster.compute.sh('for pid in $(ps -u student -o pid= | sort -rn); do kill $pid || true; sleep 0.005; done')
  const { code, text } = await job.ended
  t.not(code, 0, text)
  t.notRegex(text, /the program exited with/)
})
