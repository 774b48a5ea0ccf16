/** The shortcuts `swarm ps`, `logs`, `cancel`, `exec` and `ssh`. They have the flags of their counterparts in `swarm job`. */
import { type Command, Option } from 'commander'
import { below } from '../../command/command.ts'
import { asList, asLogs, asShell, asStop, EXEC, LIST } from '../job/commands.ts'

export function addShortcuts(program: Command): void {
  const actions = () => import('./actions.ts')
  const add = below(program)
  asList(add('ps', LIST).runs(() => import('../job/list.ts'), 'listJobs'))
  asLogs(add('logs', 'print the logs of a job or service').runs(actions, 'logs'))
  asStop(add('cancel', 'stop jobs and download their output files').runs(actions, 'cancel'))
  asShell(
    add('exec', EXEC)
      .runs(() => import('../job/exec.ts'), 'execInJob')
      .takesCommand()
  )
    // Typed from habit, as for `docker exec -it`. Input is always passed on, and a terminal is detected.
    .addOption(new Option('-i, --interactive').hideHelp())
    .addOption(new Option('-t, --tty').hideHelp())
  asShell(
    add('ssh', 'connect to a running job with SSH')
      .runs(() => import('../job/ssh.ts'), 'sshToJob')
      .takesCommand()
  ).addHelpText('after', '\nNeeds no entry in ~/.ssh/config. For scp, rsync and editors: swarm ssh-config')
}
