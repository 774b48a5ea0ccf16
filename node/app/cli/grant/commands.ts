/** Defines `swarm grant`. A grant lets a confined node access one file or directory. */
import { type Command, Option } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

export function addGrantCommands(program: Command): void {
  const load = () => import('./grant.ts')
  const add = subcommandAdder(subcommandAdder(program)('grant', 'manage the directories that a confined node can see'))
  add('add', 'show a file or directory to the node until you remove the grant')
    .runs(load, 'addGrant')
    .argument('<path>', 'a file or directory')
    .option('--write', 'let the node write results there; creates the directory')
    .addOption(new Option('--request <METHOD>').hideHelp())
  add('list', 'list grants with their owners and ends').runs(load, 'listGrants').alias('ls')
  add('remove', 'end the grants at and below a path')
    .runs(load, 'removeGrant')
    .alias('rm')
    .argument('<path>', 'a path from `swarm grant list`')
}
