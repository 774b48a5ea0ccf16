/** `swarm dev` with its subcommands. */
import { Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import { COMMON_GROUP } from '../../command/help.ts'
import { addRunFlags } from '../../submit/job/flags.ts'

/** Help texts that replace those of some `swarm run` flags. */
const HELP_OVERRIDES: Readonly<Record<string, string>> = {
  memory: 'memory, like 16GB (default: 2GB)',
  workingDir: 'directory to sync (default: the current one)',
  name: 'session name, for several sessions of one directory (default: from the directory)',
  detach: 'print the lines for SSH and VS Code, and sync in the background'
}

/** @param excludedFlags the `swarm run` flags that do not apply to interactive jobs */
export function addDevCommands(program: Command, excludedFlags: ReadonlySet<string>): void {
  const dev = subcommandAdder(program)('dev', 'open a shell on a provider and sync local edits to it, or return to it')
    .runs(() => import('./dev.ts'), 'openSession')
    .usage('[flags] [-- COMMAND [ARGS…]]\n       swarm dev status|pull|stop')
    .argument('[command...]', 'command to run once all edits have arrived (default: an interactive shell)')
    .optionsGroup(COMMON_GROUP)
    .option('--idle <TIME>', 'stop after this long with no running program, typing or edit (default: 30m)')
  for (const option of addRunFlags(new Command()).options) {
    const name = option.attributeName()
    if (excludedFlags.has(name) || ['nodes', 'maxNodes', 'totalGpus'].includes(name)) continue
    option.description = HELP_OVERRIDES[name] ?? option.description
    dev.addOption(option)
  }
  const add = (name: string, summary: string, action: 'showSession' | 'pullChanges' | 'stopSession'): Command =>
    subcommandAdder(dev)(name, summary)
      .runs(() => import('./manage.ts'), action)
      .option('-C, --working-dir <DIR>', 'directory of the session (default: the current one)')
      .option('--name <NAME>', 'name of the session')
  add('status', 'show whether all edits have arrived, and what is running', 'showSession')
  add('pull', 'download remote changes into the local directory', 'pullChanges')
    .argument('[path...]', 'files or directories (default: all that are not ignored)')
    .option('--dry-run', 'only list the changes')
  add('stop', 'end the session, and download remote changes to its result directory', 'stopSession')
}
