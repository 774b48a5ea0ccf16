/** `swarm job` with its subcommands. */
import { Argument, type Command, Option } from 'commander'
import { subcommandAdder, HELP_COMMAND } from '../../command/command.ts'
import { addRunFlags, VERBOSE_HELP } from '../../submit/job/flags.ts'

const JOB_ARGUMENT = new Argument('<job>', 'job ID, ID prefix, or name')
const RANK_OPTION = new Option('--rank <N>', 'use the provider with this rank (default: the one that runs the program)')

export const JOB_LIST_SUMMARY = 'list recent jobs'
export const JOB_EXEC_SUMMARY = 'run a command or a shell in a running job'
const loadList = () => import('./list.ts')
const loadExec = () => import('./exec.ts')
const loadManage = () => import('./manage.ts')

export function addListOptions(command: Command): Command {
  return command
    .argument('[workload]', 'list the jobs of this service, map, study or pipeline')
    .option('-a, --all', 'list all jobs, not only recent ones')
    .option('--flat', 'list the jobs of services, maps, studies and pipelines one by one')
    .option('-n, --limit <N>', 'maximum number of rows (default: 20)')
    .option('--state <STATE,…>', 'filter by state: running, ended, succeeded, stopped, active, failed, …')
    .option('--since <TIME>', 'only jobs submitted within this time, like 12h or 7d')
    .option('--name <NAME>', 'filter by name')
    .option('--grep <TEXT>', 'only jobs whose name or command contains this text')
}

export function addLogsOptions(command: Command): Command {
  return command
    .addArgument(JOB_ARGUMENT)
    .option('-f, --follow', 'stream new output until the log is complete')
    .option('-n, --tail <lines>', 'print only this many lines from the end')
    .option('--raw', 'print the log unchanged, without provider labels')
}

export function addStopOptions(command: Command): Command {
  return command
    .argument('[job...]', JOB_ARGUMENT.description)
    .option('--all', 'stop all your jobs, studies, maps and pipelines, or all with these names')
    .option('--no-wait', 'do not wait for the jobs to stop')
}

export function addExecOptions(command: Command): Command {
  return command
    .usage('<job> [--rank N] [-- COMMAND [ARGS…]]')
    .addArgument(JOB_ARGUMENT)
    .argument('[command...]', 'command and its arguments (default: an interactive shell)')
    .addOption(RANK_OPTION)
}

export function addJobCommands(program: Command): void {
  const job = subcommandAdder(program)('job', 'inspect and manage jobs')
  const add = subcommandAdder(job)
  job.commandsGroup('Inspect jobs:')
  addListOptions(add('list', JOB_LIST_SUMMARY).runs(loadList, 'listJobs')).alias('ls')
  add('show', 'show the details of a job')
    .runs(() => import('./show.ts'), 'showJob')
    .addArgument(JOB_ARGUMENT)
    .option('--timing', 'show how long each phase took')
    .option('--network', 'show how the providers connected: addresses tried, round-trip times, and why one was chosen')
    .option('--events', 'print all events, one JSON object per line')
  addLogsOptions(
    add('logs', 'print the logs of a job, labeled by provider').runs(() => import('./logs.ts'), 'showLogs')
  )
  add('wait', 'wait for a job, showing its progress, log and result')
    .runs(loadManage, 'waitForJob')
    .addArgument(JOB_ARGUMENT)
    .option('--verbose', VERBOSE_HELP)
  add('result', 'show where the result of a job is stored')
    .runs(loadManage, 'showResult')
    .addArgument(JOB_ARGUMENT)
    .option('-o, --output <DIR>', 'also extract the result into this directory, or upload it to s3://BUCKET/PREFIX')
  add('apply', 'put the result of a job where the local run would have written it')
    .runs(() => import('./apply.ts'), 'applyJob')
    .addArgument(JOB_ARGUMENT)
    .option('--dry-run', 'list the changes without making them')
    .option('--undo', 'bring back the files that were replaced, and remove those that were added')
    .option('-y, --yes', 'do not ask about code, links, hidden files, files outside the project, or strangers')
  job.commandsGroup('Control jobs:')
  addStopOptions(add('stop', 'stop jobs and download their output files').runs(() => import('./stop.ts'), 'stopJobs'))
  addRunFlags(add('again', 'rerun a job with the same program and flags'))
    .runs(() => import('./again.ts'), 'runAgain')
    .usage('<job> [flags] [-- PROGRAM [ARGS…]]')
    .addArgument(JOB_ARGUMENT)
    .argument('[program...]', 'a different program, or the same one with different arguments')
    .addHelpText(
      'after',
      '\nFlags override those of the earlier job. Environment variables that did not come\nfrom a file must be passed again.'
    )
  add('extend', 'let a running job run longer, or a queued job wait longer')
    .runs(() => import('./extend.ts'), 'extendJob')
    .usage('<job> --max-time <TIME> | --wait <TIME>')
    .addArgument(JOB_ARGUMENT)
    .option('--max-time <TIME>', 'the new time limit, counted from its start, like 6h')
    .option('--wait <TIME>', 'stay queued for up to this long from now, like 4h or 2d')
  add('replace', 'replace a slow provider in a running job')
    .runs(loadManage, 'replaceProvider')
    .addArgument(JOB_ARGUMENT)
    .argument('<provider>', 'name or peer ID of the provider to replace')
    .option('--now', "do not wait for the program's next write to the job storage")
  job.commandsGroup('Connect to a running job:')
  addExecOptions(add('exec', JOB_EXEC_SUMMARY).runs(loadExec, 'execInJob'))
  add('debug', 'attach to pdb where a job has stopped at a breakpoint')
    .runs(() => import('./debug.ts'), 'debugJob')
    .addArgument(JOB_ARGUMENT)
    .option('--rank <N>', 'use only the provider with this rank (default: all)')
  add('forward', 'forward local ports to a running job')
    .runs(() => import('./forward.ts'), 'forwardPorts')
    .usage('<job> [LOCAL:]PORT[:RANK]…')
    .addArgument(JOB_ARGUMENT)
    .argument('<port...>', 'port in the job, like 8888; 9000:8888 uses local port 9000; 8888:1 connects to rank 1')
  add('copy', 'copy files and directories to or from a running job')
    .runs(() => import('./copy.ts'), 'copyFiles')
    .alias('cp')
    .argument('<from>', 'JOB:PATH, or a local path')
    .argument('<to>', 'a local path, or JOB:PATH')
    .addOption(RANK_OPTION)
  add('dashboard', "serve the job's Ray dashboard at a local URL")
    .runs(loadManage, 'openDashboard')
    .addArgument(JOB_ARGUMENT)
    .option('--close', 'stop serving the dashboard')
  add('pipe', "connect stdin and stdout to a job's SSH server (the ProxyCommand for ssh)")
    .runs(() => import('./pipe.ts'), 'pipeToJob')
    .addArgument(JOB_ARGUMENT)
    .addOption(RANK_OPTION)
  job.commandsGroup('Help:').helpCommand(...HELP_COMMAND)
}
