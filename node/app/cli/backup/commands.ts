/** Defines `swarm backup` and `swarm restore`. */
import type { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

const PASSPHRASE_OPTION = ['--passphrase-file <PATH>', 'read the passphrase from a file, or from stdin with -'] as const

export function addBackupCommands(program: Command): void {
  const load = () => import('./backup.ts')
  const add = subcommandAdder(program)
  add('backup', 'write an encrypted backup of this node, running or stopped')
    .runs(load, 'backup')
    .argument('<file>', 'file to create, like node.age')
    .option(...PASSPHRASE_OPTION)
  add('restore', 'restore a node from a backup')
    .runs(load, 'restore')
    .argument('<file>', 'file written by `swarm backup`')
    .option(...PASSPHRASE_OPTION)
}
