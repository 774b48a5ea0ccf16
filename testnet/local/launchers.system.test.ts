/** The real MPICH, Open MPI and JAX on two providers. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { DOWNLOAD_MS, downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { keptEnvironments } from '../../node/lease/environment/_kept.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

let stage: Stage
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  const packages = await keptEnvironments('launchers', await downloadWheels('mpi4py\nmpich\nopenmpi\njax'))
  stage = await Stage.up({ providers: 2, requesters: 1, seed: 152, memoryMib: 1500, env: () => packages })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

async function run(program: string, packages: string[], ...words: string[]) {
  const dir = stage.folder(program)
  writeFileSync(join(dir, 'requirements.txt'), packages.join('\n'))
  const flags = ['--quiet', '--nodes', '2', '--ray', 'none', '--working-dir', dir, '--output', stage.output()]
  return await stage.swarm(stage.requester, 'run', ...flags, ...words)
}

const MPI = `
from mpi4py import MPI
hosts = MPI.COMM_WORLD.gather(MPI.Get_processor_name())
if hosts: print(len(hosts), 'on', len(set(hosts)))
`
const MPIRUN = 'mpirun -n 3 python main.py'

for (const name of ['mpich', 'openmpi']) {
  it(`${NEEDS} ${name} makes one world of both providers, and refuses to make two`, async (t) => {
    const packages = ['mpi4py', name]
    const script = await run(MPI, packages, '--', 'sh', '-c', MPIRUN)
    t.like(script, { code: 0, stdout: '3 on 2\n' }, script.stderr)
    const perNode = await run(MPI, packages, '--per-node', '--', ...MPIRUN.split(' '))
    t.like(perNode, { code: 0, stdout: '3 on 2\n' }, perNode.stderr)
    const twice = await run(MPI, packages, '--per-node', '--', 'sh', '-c', MPIRUN)
    t.not(twice.code, 0)
    t.regex(twice.stderr, /Remove --per-node/)
    const bare = await run(MPI, packages, '--per-node', '--', 'python', 'main.py')
    t.not(bare.code, 0)
    t.regex(bare.stderr, /put `mpirun -n 2` before/)
    const withHostFile = 'echo localhost > hosts; mpirun -machinefile hosts -n 1 true'
    t.regex((await run(MPI, packages, '--', 'sh', '-c', withHostFile)).stderr, /its own host file/)
  })
}

it(`${NEEDS} JAX finds both providers without arguments`, async (t) => {
  const program = 'import jax; jax.distributed.initialize(); print(f"is {jax.process_index()}/{jax.process_count()}")'
  const { stdout, stderr } = await run(program, ['jax'], '--per-node', '--', 'python', 'main.py')
  t.deepEqual(stdout.match(/is \d\/\d/g)?.sort(), ['is 0/2', 'is 1/2'], stderr)
})
