/** From `swarm run` on a Slurm pool at zero until the job's first line, less the time until that of an empty allocation. */
import { SlurmCluster, slurmMissing } from '../../../testnet/clusters/slurm/cluster.ts'
import { output } from '../../../testnet/rootless/command.ts'
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 3
const EMPTY = 'sbatch --quiet --wait --gres gpu:1 --output empty --wrap "date +%s%3N"; cat empty'
const JOB = 'swarm run -y --gpus 1 --accept-claimed -- echo line | { read _; date +%s%3N; cat; }'
const AT_ZERO = 'while squeue -h | grep -q .; do sleep 1; done; sleep 5'

export const bench: Bench = {
  measurements: [{ name: 'slurm_pool_start_more_s', unit: 's', goal: 10, better: 'less' }],
  missing: () => slurmMissing().join(', ') || undefined,
  run: async (report) => {
    const cluster = await SlurmCluster.start()
    try {
      const laptop = await (await cluster.laptop()).start('--no-offer')
      const SWARM_JOIN_TOKEN = (await laptop.ok('token', 'create')).trim()
      const student = await cluster.student({ SWARM_JOIN_TOKEN, SWARM_CLAIM_GPUS: 'A100:80GB:1' })
      await student.ok('slurm', 'pool', '--max', '1', '--idle', '10s', '--sandbox', 'auto')
      const more = []
      for (let round = 0; round < ROUNDS; round++) {
        await output(student.command(['timeout', '300', 'sh', '-c', AT_ZERO]))
        const emptyS = await secondsOf(student, EMPTY)
        const jobS = await secondsOf(laptop, JOB)
        report(`empty allocation ${emptyS.toFixed(1)} s, job ${jobS.toFixed(1)} s`)
        more.push(jobS - emptyS)
      }
      return { slurm_pool_start_more_s: more }
    } finally {
      await cluster.close()
    }
  }
}

/** Until the time that the script prints. */
async function secondsOf(machine: TestMachine, script: string): Promise<number> {
  const beganAt = Date.now()
  const printed = await output(machine.command(['bash', '-o', 'pipefail', '-ec', script]))
  return (Number.parseInt(printed, 10) - beganAt) / 1000
}
