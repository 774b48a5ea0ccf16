import { GPU_JOB, labOf } from './_lab.ts'
import { NEEDS, test } from './_test.ts'

test(`${NEEDS} two allocations on one host run a job together, hide the token and leave nothing`, async (t) => {
  const { cluster, laptop, student, token, sh, slurm, leftovers } = await labOf(t)
  const other = await sh('sbatch --parsable --job-name swarm --wrap "sleep 600" --export NIL')
  Object.assign(student.place.env, { SBATCH_ARRAY_INX: '1-3', SQUEUE_PARTITION: 'short', SWARM_CPUS: '2', COPY: token })
  const { allocations } = await slurm('start', '--gpus', '1', '--time', '4h', '--count', '2', '--', '-c1', '--mem=5000')
  t.is(new Set(allocations.flatMap(({ provider }) => provider ?? [])).size, 2)
  t.is(await cluster.login.sh('squeue -h -S i -o "%l %c %b" | tail -n +2'), '4:00:00 1 gres:gpu:1\n'.repeat(2))
  const stored = await cluster.login.sh('cat /run/slurmctld/hash.*/job.*/*')
  t.true(stored.includes('SWARM_JOIN_TOKEN_FILE') && stored.includes('HOME='))
  t.false(stored.includes(token))

  const offers = await laptop.ok('providers', '--json')
  t.is(offers.match(/"cpus":1,"memoryMib":4000\b/g)?.length, 2, offers)
  await laptop.write({ 'main.py': 'import ray; ray.init(); print("nodes:", len(ray.nodes()))' })
  t.regex(await laptop.ok(...GPU_JOB, '--nodes', '2', '--', 'python', 'main.py'), /nodes: 2/)

  t.regex((await student.swarm('slurm', 'stop', other)).stderr, /not one of Swarm's/)
  t.not(await leftovers(), '')
  await slurm('stop')
  t.is(await cluster.login.sh('squeue -h -t all -S i -o %T'), 'RUNNING\nCOMPLETED\nCOMPLETED\n')
  t.is(await leftovers(), '')
})
