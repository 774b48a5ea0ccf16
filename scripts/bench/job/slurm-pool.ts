/**
 * The time from `swarm run` on a Slurm pool that is scaled to zero until the job's first line, minus the startup time
 * of an empty allocation.
 */
import { SlurmCluster, slurmMissing } from '../../../testnet/clusters/slurm/cluster.ts'
import { output } from '../../../testnet/rootless/command.ts'
import type { TestMachine } from '../../../testnet/rootless/machine.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 3
const EMPTY_ALLOCATION_SCRIPT = 'sbatch --quiet --wait --gres gpu:1 --output empty --wrap "date +%s%3N"; cat empty'
const JOB_SCRIPT = 'swarm run -y --gpus 1 --accept-claimed -- echo line | { read _; date +%s%3N; cat; }'
const WAIT_FOR_EMPTY_QUEUE = 'while squeue -h | grep -q .; do sleep 1; done; sleep 5'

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
      const overheadsS = []
      for (let round = 0; round < ROUNDS; round++) {
        await output(student.command(['timeout', '300', 'sh', '-c', WAIT_FOR_EMPTY_QUEUE]))
        const emptyS = await timeScript(student, EMPTY_ALLOCATION_SCRIPT)
        const jobS = await timeScript(laptop, JOB_SCRIPT)
        report(`empty allocation ${emptyS.toFixed(1)} s, job ${jobS.toFixed(1)} s`)
        overheadsS.push(jobS - emptyS)
      }
      return { slurm_pool_start_more_s: overheadsS }
    } finally {
      await cluster.close()
    }
  }
}

/** The seconds from starting a script until the timestamp that it prints. */
async function timeScript(machine: TestMachine, script: string): Promise<number> {
  const beganAt = Date.now()
  const printed = await output(machine.command(['bash', '-o', 'pipefail', '-ec', script]))
  return (Number.parseInt(printed, 10) - beganAt) / 1000
}
