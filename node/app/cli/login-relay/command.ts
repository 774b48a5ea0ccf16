/** Defines `swarm slurm relay`. */
import { type Command, Option } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addRelayCommand(slurm: Command): void {
  subcommandAdder(slurm)('relay', 'let providers on compute nodes without internet connect through this login node')
    .runs(() => import('./relay.ts'), 'runRelay')
    .option('--address <IP>', 'listen only on this address (default: all)')
    .option('--port <PORT>', 'listen on this port (default: a free one)')
    .option('--foreground', 'stay in this terminal instead of the background')
    .addOption(new Option('--stop', 'stop the relay, from any login node').conflicts(['address', 'port', 'foreground']))
}
