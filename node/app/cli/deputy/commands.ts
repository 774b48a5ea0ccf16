/** Defines `swarm deputy`. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addDeputyCommands(program: Command): void {
  const load = async () => await import('./deputy.ts')
  const deputy = subcommandAdder(program)(
    'deputy',
    "let a friend's machine manage your detached work while yours sleeps"
  )
  const add = subcommandAdder(deputy.runs(load, 'showDeputy'))
  add('hosts', 'list the machines that would run a deputy for you').runs(load, 'listHosts')
  add('use', 'choose the host of your deputy; `--detach` then submits through it')
    .runs(load, 'useHost')
    .argument('<HOST>', "a machine's name or peer ID")
    .option('-y, --yes', "agree without a prompt to what the host's owner can read and do")
    .option('--logins', 'give the host your bucket keys, hub token and registry logins for work that needs them')
  add('remove', "revoke your deputy's key, and delete it with its work and results")
    .runs(load, 'removeDeputy')
    .option('-y, --yes', 'remove it even if work is unfinished, or results are uncollected')
}
