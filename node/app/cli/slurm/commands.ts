/** `swarm slurm` and its subcommands. */
import type { Command } from 'commander'
import { ROOTLESS_LEVELS } from '../../../machine/privileged/isolation.ts'
import { subcommandAdder } from '../../command/command.ts'
import { COMMON_GROUP } from '../../command/help.ts'
import { addRelayCommand } from '../login-relay/command.ts'

export function addSlurmCommands(program: Command): void {
  const loadManage = () => import('./manage.ts')
  const slurm = subcommandAdder(program)('slurm', 'run providers in Slurm allocations')
  const add = subcommandAdder(slurm)
  const start = add('start', 'submit allocations that join as your providers')
    .runs(() => import('./start.ts'), 'startProviders')
    .optionsGroup(COMMON_GROUP)
    .option('--gpus <N>', 'GPUs per provider (default: 1)')
    .option('--count <N>', 'number of providers (default: 1)')
    .option('-d, --detach', 'do not wait for the providers to start')
  addAllocationFlags(start, 'swarm slurm start --gpus 1 --time 4h -- --partition gpu')
  const pool = add('pool', 'start a node in the background that submits allocations while jobs wait')
    .runs(() => import('./pool.ts'), 'startPool')
    .optionsGroup(COMMON_GROUP)
    .requiredOption('--max <N>', 'maximum number of providers')
    .option('--gpus <GPUS>', 'GPUs per provider as MODEL:MEMORY:COUNT, like A100:80GB:1, or 0')
    .option('--idle <TIME>', 'how long a provider without work is kept (default: 2m)')
    .option('--start-timeout <TIME>', "how long a provider may wait in Slurm's queue (default: 1h)")
  addAllocationFlags(pool, 'swarm slurm pool --max 4 --gpus A100:80GB:1 --time 8h -- --partition a100')
  add('list', 'list the allocations and the pool, with the causes of failures')
    .runs(loadManage, 'listProviders')
    .alias('ls')
  add('stop', 'end allocations; their jobs save their work first')
    .runs(loadManage, 'stopProviders')
    .argument('[id...]', 'Slurm job IDs from `swarm slurm list` (default: all, and the pool)')
  addRelayCommand(slurm)
}

function addAllocationFlags(command: Command, example: string): void {
  command
    .usage('[flags] [-- SBATCH-FLAGS…]')
    .argument('[sbatch-flags...]', 'passed to sbatch, like --partition, --account, --cpus-per-task or --mem')
    .option('--time <TIME>', 'time limit of an allocation, like 4h or 1-12:00:00 (default: 4h)')
    .option('--sandbox <WHICH>', `auto, ${ROOTLESS_LEVELS.join(' or ')}: your consent to a sandbox without root`)
    .option('--allow <WHO>', 'accept jobs from: me or friends (default: friends)')
    .option('--name <NAME>', "display name, to which providers add Slurm's job ID (default: slurm)")
    .option('--scratch <DIR>', 'local disk of the compute nodes (default: $SLURM_TMPDIR, $TMPDIR or /tmp there)')
    .option('--dry-run', 'print the batch script without submitting it')
    .addHelpText(
      'after',
      `\nExample:\n  ${example}\n\nCheck your site's rules first: your friends' jobs run under your account.`
    )
}
