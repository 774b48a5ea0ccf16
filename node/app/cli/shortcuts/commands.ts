/** The shortcuts `swarm ps`, `logs`, `cancel`, `exec` and `ssh`. They have the flags of their counterparts in `swarm job`. */
import { type Command, Option } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import {
  addListOptions,
  addLogsOptions,
  addExecOptions,
  addStopOptions,
  JOB_EXEC_SUMMARY,
  JOB_LIST_SUMMARY
} from '../job/commands.ts'

export function addShortcuts(program: Command): void {
  const loadActions = () => import('./actions.ts')
  const add = subcommandAdder(program)
  addListOptions(add('ps', JOB_LIST_SUMMARY).runs(() => import('../job/list.ts'), 'listJobs'))
  addLogsOptions(add('logs', 'print the logs of a job or service').runs(loadActions, 'logs'))
  addStopOptions(add('cancel', 'stop jobs and download their output files').runs(loadActions, 'cancel'))
  addExecOptions(
    add('exec', JOB_EXEC_SUMMARY)
      .runs(() => import('../job/exec.ts'), 'execInJob')
      .takesCommand()
  )
    // Accepted and ignored, for users used to `docker exec -it`. Stdin is always forwarded, and a terminal is
    // auto-detected.
    .addOption(new Option('-i, --interactive').hideHelp())
    .addOption(new Option('-t, --tty').hideHelp())
  addExecOptions(
    add('ssh', 'connect to a running job with SSH')
      .runs(() => import('../job/ssh.ts'), 'sshToJob')
      .takesCommand()
  ).addHelpText('after', '\nNeeds no entry in ~/.ssh/config. For scp, rsync and editors: swarm ssh-config')
}
