/** Defines all commands and their flags. A command's implementation is imported lazily, when it runs. */
import { Command, Option } from 'commander'
import { only } from '../../jobs/fields/kinds.ts'
import { ROOTLESS_LEVELS } from '../../machine/privileged/isolation.ts'
import { ALL_FIELDS } from '../../jobs/fields/parts.ts'
import { MACHINE_FIELDS } from '../../jobs/fields/table.ts'
import { addAttestCommands } from './attest/commands.ts'
import { addBackupCommands } from './backup/commands.ts'
import { addWalletCommands } from './wallet/commands.ts'
import { CURRENCY_ARGUMENT } from '../command/amount.ts'
import { addBillCommands } from './bill/commands.ts'
import { subcommandAdder, HELP_COMMAND } from '../command/command.ts'
import { EXIT_CODES } from '../command/exit-codes.ts'
import { COMMON_GROUP } from '../command/help.ts'
import { addDevCommands } from './dev/commands.ts'
import { addFinetuneCommand } from './finetune/command.ts'
import { addJobCommands } from './job/commands.ts'
import { addMaintainerCommands } from './maintainer/commands.ts'
import { addSlurmCommands } from './slurm/commands.ts'
import { addMapCommands } from './map/commands.ts'
import { addNetworkCommands } from './network/commands.ts'
import { addPeopleCommands } from './people/commands.ts'
import { addFlags, addRunFileFlags, addRunFlags, rejectRepeatedList, collectRepeated } from '../submit/job/flags.ts'
import { SHORT_RUN_HELP } from './run/short-help.ts'
import { withShortHelp } from './short-help.ts'
import { addDeputyCommands } from './deputy/commands.ts'
import { addServeCommands } from './serve/commands.ts'
import { addShortcuts } from './shortcuts/commands.ts'
import { addSettings, addStartCommand, swarm } from './start/command.ts'
import { addPipelineCommands } from './step-runs/commands.ts'
import { addTuneCommands } from './tune/commands.ts'
import { addGrantCommands } from './grant/commands.ts'

const DEADLINE_OPTION = ['--deadline <TIME>', 'stop jobs that are still running after this time, like 10m'] as const

/**
 * @param argv the arguments to be parsed. They decide whether to load the table of all settings, which only commands
 * with a flag per setting, such as `start`, need.
 */
export async function createProgram(argv: readonly string[]): Promise<Command> {
  const program = withShortHelp(swarm(argv))
  addJobGroup(program.commandsGroup('Run jobs:'))
  addWorkloadGroup(program.commandsGroup('Serve models and run workloads:'))
  await addNodeGroup(program.commandsGroup('Run a node and lend GPUs:'), argv)
  addNetworkGroup(program.commandsGroup('Friends and networks:'))
  addSetupGroup(program.commandsGroup('Set up and troubleshoot:'))
  // Internal commands for `--on` and for deputies, hidden from help and completion.
  if (argv[0] === 'remote-host')
    subcommandAdder(program)('remote-host', 'serve `swarm --on` over stdio').runs(
      () => import('../remote/host.ts'),
      'serveRemote'
    )
  if (argv[0] === 'remote-deputy')
    subcommandAdder(program)('remote-deputy', "run a deputy's node, and serve its host over stdio").runs(
      () => import('../deputy/process.ts'),
      'serveDeputy'
    )
  return program.helpCommand(...HELP_COMMAND)
}

function addJobGroup(program: Command): void {
  const add = subcommandAdder(program)
  addRunFileFlags(add('run', 'run a program, job file or pipeline on providers'))
    .runs(() => import('./run-file.ts'), 'runProgramOrSteps')
    .shortHelp(SHORT_RUN_HELP)
    .usage('[flags] -- PROGRAM [ARGS…]\n       swarm run [flags] job.yaml [flags] [-- PROGRAM [ARGS…]]')
    .argument('[program...]', 'command to run on the providers, or a job, pipeline or task file')
    .passThroughOptions()
    .addHelpText(
      'after',
      () =>
        `\nExit codes: the program's exit code, or\n${EXIT_CODES.map(({ code, meaning }) => `  ${String(code).padStart(3)}  ${meaning}`).join('\n')}\n  130  interrupted with Ctrl+C; the job keeps running, unless it still waits for another job`
    )
  addShortcuts(program)
  addDevCommands(program, NOTEBOOK_EXCLUDED_FLAGS)
  addNotebookCommand(program)
  addJobCommands(program)
  add('queue', 'show who has the GPUs, who waits, and when your jobs start').runs(
    () => import('./queue.ts'),
    'showQueue'
  )
  add('machines', "list your machines, your friends' and those of your private network")
    .runs(() => import('./machines.ts'), 'showMachines')
    .argument('[machine]', "its name, its owner's name or its peer ID: show this machine in detail")
    .option('--forget', 'remove this offline machine from the list until it is seen again')
  addFlags(add('providers', 'list the providers in the network'), MACHINE_FIELDS)
    .runs(() => import('./providers.ts'), 'showProviders')
    .optionsGroup('Output:')
    .option('--limit <N>', 'maximum number of providers to list (default: 32)')
    .option('-w, --wide', 'show full peer IDs, disk, driver, compute capability and utilization')
    .option('--measure', 'benchmark providers whose speed this node does not know yet (takes a few seconds)')
  addDataCommands(program)
  addVolumeCommands(program)
  addGrantCommands(program)
  add('ssh-config', 'print ~/.ssh/config entries for scp, rsync and editors')
    .runs(() => import('./job/ssh-config.ts'), 'printSshConfig')
    .argument('[job]', 'print entries for this job (default: one entry for all jobs)')
}

function addWorkloadGroup(program: Command): void {
  addServeCommands(program)
  addFinetuneCommand(program)
  addMapCommands(program)
  addTuneCommands(program)
  addPipelineCommands(program)
  subcommandAdder(program)('mcp', 'run an MCP server on stdio, so that coding agents can run jobs and serve models')
    .runs(() => import('../mcp/mcp.ts'), 'serveAgents')
    .option('--max-cost <AMOUNT>', 'spending limit for agents per 24 hours, in credits or like 5USD (default: 5)')
}

async function addNodeGroup(program: Command, argv: readonly string[]): Promise<void> {
  const add = subcommandAdder(program)
  await addStartCommand(program, argv)
  add('stop', 'stop the node on this machine')
    .runs(() => import('./own-node/stop.ts'), 'stopNode')
    .addOption(
      new Option(
        '--force',
        "stop even if other people's jobs are running here or you have paid jobs; they end too"
      ).conflicts(['whenIdle', 'deadline'])
    )
    .option('--when-idle', "drain first: accept no new jobs, and stop once other people's jobs have finished")
    .option(DEADLINE_OPTION[0], `with --when-idle: ${DEADLINE_OPTION[1]}`)
  add('status', "show this node's identity, offer and activity").runs(
    () => import('./own-node/status.ts'),
    'showStatus'
  )
  add('dashboard', 'open the web dashboard')
    .runs(() => import('./own-node/dashboard.ts'), 'openDashboard')
    .option('--no-browser', 'print the URL without opening a browser')
    .option(
      '--listen [ADDRESS]',
      'allow access from phones and other machines, limited to viewing, pausing and stopping'
    )
    .option('--no-listen', 'restrict access to this machine again')
  addProviderCommands(program)
  add('drain', "stop accepting other people's jobs, and wait for the running ones to finish")
    .runs(() => import('./own-node/drain.ts'), 'drainNode')
    .option(...DEADLINE_OPTION)
  await addServiceCommands(program, argv)
  addDeputyCommands(program)
  addSlurmCommands(program)
  add('limit', 'show or set how much money your jobs may spend in a month')
    .runs(() => import('./own-node/limit.ts'), 'monthlyLimit')
    .argument('[amount]', 'an amount with its currency, like 50USD; or off, to spend no money')
    .argument(...CURRENCY_ARGUMENT)
  addBillCommands(program)
  addReceiptsCommands(program)
  addWalletCommands(program)
}

function addNetworkGroup(program: Command): void {
  addPeopleCommands(program)
  addAttestCommands(program)
  addNetworkCommands(program)
  subcommandAdder(program)('peers', 'list connected peers')
    .runs(() => import('./own-node/peers.ts'), 'showPeers')
    .option('-a, --all', 'include known peers that are not connected')
  addMaintainerCommands(program)
}

function addSetupGroup(program: Command): void {
  const add = subcommandAdder(program)
  add('setup', 'install what this machine needs to run jobs')
    .runs(() => import('./own-node/setup.ts'), 'setup')
    .option('--remove', 'uninstall; the identity, settings and results are kept')
    .option('--data', 'with --remove: also delete the identity, settings and results')
  add('doctor', 'check this machine for problems and suggest fixes')
    .runs(() => import('./own-node/doctor.ts'), 'showDoctor')
    .option('--gpu', 'test each GPU in a sandbox and print a report that you can share')
    .option('--report [FILE]', 'write versions, checks and recent events to a file for a bug report')
  const config = add('config', 'list all settings with their values and sources').runs(
    () => import('./own-node/config.ts'),
    'showConfig'
  )
  subcommandAdder(config)('get', 'print one setting')
    .runs(() => import('./own-node/config.ts'), 'showSetting')
    .argument('<setting>', 'name of the setting, as `swarm config` lists it')
  subcommandAdder(config)('set', 'save a setting for later starts')
    .runs(() => import('./own-node/config-set.ts'), 'saveSetting')
    .argument('<setting>', 'name of the setting, as `swarm config` lists it')
    .argument('<value>', 'its new value')
  subcommandAdder(config)('unset', 'reset a saved setting to its default')
    .runs(() => import('./own-node/config-set.ts'), 'saveSetting')
    .argument('<setting>', 'name of the setting, as `swarm config` lists it')
  add('update', 'update Swarm and show what changed')
    .runs(() => import('./update/update.ts'), 'update')
    .argument('[file]', 'new package file, if Swarm was installed from one')
    .option('-y, --yes', 'do not ask, and restart the running node immediately, even if that cuts off running jobs')
    .option('--drain', 'restart the running node once the jobs that this would cut off have finished')
    .addOption(new Option(DEADLINE_OPTION[0], `with --drain: ${DEADLINE_OPTION[1]}`).implies({ drain: true }))
  const key = add('key', "show or replace this node's identity key").runs(() => import('./own-node/key.ts'), 'showKey')
  subcommandAdder(key)(
    'new',
    'generate a new identity key, as needed after copying a data directory; all other data is kept'
  ).runs(() => import('./own-node/key.ts'), 'newKey')
  addBackupCommands(program)
  add('completion', 'print a shell completion script')
    .runs(() => import('./completion/completion.ts'), 'printCompletion')
    .argument('<shell>', 'bash, zsh or fish')
    .addOption(new Option('--state <STATE>').hideHelp())
}

function addNotebookCommand(program: Command): void {
  const notebook = subcommandAdder(program)('notebook', 'start JupyterLab on a provider, or reconnect to it')
    .runs(() => import('./notebook/notebook.ts'), 'openNotebook')
    .usage('[flags]\n       swarm notebook JOB')
    .argument('[job]', 'id, ID prefix or name of a running notebook')
    .optionsGroup(COMMON_GROUP)
    .option('--idle <TIME>', 'stop after this long with no busy kernel and no open browser tab (default: 30m)')
    .option('--no-browser', 'print the URL without opening a browser')
  for (const option of addRunFlags(new Command()).options) {
    const name = option.attributeName()
    if (NOTEBOOK_EXCLUDED_FLAGS.has(name)) continue
    option.description = NOTEBOOK_HELP_OVERRIDES[name] ?? option.description
    notebook.addOption(option)
  }
}

/**
 * `swarm run` flags that do not apply to a notebook, or that it sets itself. A field's `not` lists the kinds of work
 * that do not accept it.
 */
const NOTEBOOK_EXCLUDED_FLAGS: ReadonlySet<string> = new Set([
  ...ALL_FIELDS.filter(([, { not = [] }]) => not.includes('notebook')).map(([name]) => name),
  'unset',
  'noDeputy',
  'dryRun',
  'quiet'
])

/** Help texts that replace those of some `swarm run` flags. */
const NOTEBOOK_HELP_OVERRIDES: Readonly<Record<string, string>> = {
  memory: 'memory per node, like 16GB (default: 2GB)',
  requirements:
    'pip requirements file with packages to install in addition to JupyterLab, Ray and numpy; can be repeated',
  env: 'environment variable for the notebook; K alone copies the value from this shell; can be repeated',
  name: 'job name (default: notebook)',
  detach: 'print the URL and leave the notebook running'
}

function addProviderCommands(program: Command): void {
  const load = () => import('./provider/provider.ts')
  const loadPause = () => import('./provider/pause.ts')
  const provider = subcommandAdder(program)('provider', 'show or change what this machine offers, and to whom')
  const add = subcommandAdder(provider.runs(load, 'showProvider'))
  add('set', 'change what this machine offers')
    .runs(load, 'setProvider')
    .optionsGroup('Access:')
    .option(
      '--allow <PEERS>',
      'accept jobs from: me (nobody else), friends, everyone, or names and peer IDs, which are added to the current list',
      collectRepeated
    )
    .option('--disallow <PEERS>', 'stop accepting jobs from: friends, everyone, names or peer IDs', collectRepeated)
    .option('--offer', 'offer this machine to the network')
    .option('--no-offer', 'stop offering this machine; running jobs continue')
    .option(
      '--sandbox <WHICH>',
      `full, or without root: auto, ${ROOTLESS_LEVELS.join(' or ')}, whose jobs may reach your local network; restarts the node`
    )
    .option('--attach', 'allow requesters to connect to their running jobs (default)')
    .option('--no-attach', 'do not allow connections to running jobs')
    .option('--deputies <WHO>', 'whose detached work this machine manages while they sleep: off, friends or members')
    .option('--deputy-ports <PORTS>', "ports for deputies' services, like 8100-8109 or 127.0.0.1:8100-8109, or none")
    .optionsGroup('Listing:')
    .option('--price <AMOUNT>', 'price per GPU hour, like 0.40USD; in credits without a currency')
    .option('--charge-friends <on|off>', 'whether friends pay a price in a currency (default: off)')
    .option('--region <REGION>', 'region of this machine')
    .option('--name <NAME>', 'display name, shown next to the peer ID')
    .optionsGroup('Limits:')
    .option('--max-term <TIME>', 'maximum lease duration, like 24h')
    .option(
      '--hours <HOURS>',
      'when to accept jobs, like 22-8 or "mon-fri 18-8, sat-sun"; `always` removes the schedule'
    )
    .option('--end-idle <TIME>', 'end jobs whose GPUs are idle this long while others wait, like 30m, or `never`')
    .option('--power-limit <WATTS>', 'GPU power limit during jobs, like 250W; `none` leaves it unchanged')
    .option('--images <WHICH>', 'allowed container images: on, off, or registries like docker.io,ghcr.io')
    .option('--data-hosts <WHICH>', 'hosts that this node contacts for jobs: friends, on, off, or a list')
    .option('--max-archive <SIZE>', 'maximum size of a packed working directory, like 2GB')
  add('pause', "stop accepting other people's jobs; the pause persists across restarts")
    .runs(loadPause, 'pauseProvider')
    .option('--for <TIME>', 'duration, like 2h (default: until `swarm provider resume`)')
    .option('--now', 'also stop running jobs, after a grace period')
  add('resume', 'accept jobs again after a pause or `swarm drain`').runs(loadPause, 'resumeProvider')
  add('history', 'list the jobs that ran on this machine, with requester, time and usage')
    .runs(() => import('./provider/hosted.ts'), 'showHosted')
    .option('--month <MONTH>', 'month to list, like 2026-12 (default: this month)')
    .option('--csv', 'print as CSV')
  add('price', 'show the prices of similar machines, and how many jobs skipped this one because of its price').runs(
    () => import('./provider/price.ts'),
    'showPrice'
  )
  const loadDeputies = () => import('./provider/deputies.ts')
  const deputies = add('deputies', "list the deputies that manage other people's detached work on this machine")
  subcommandAdder(deputies.runs(loadDeputies, 'listDeputies'))('remove', 'delete a deputy, with its work and results')
    .runs(loadDeputies, 'removeDeputies')
    .argument('<WHO>', "a friend's or member's name, or the peer ID of one machine")
  add('reclaim', "take this machine's GPUs back for your queued job; guests get their grace period")
    .runs(loadPause, 'reclaim')
    .argument('[job]', 'name, ID or ID prefix of your job, if several are queued')
  add('end', "stop someone else's job on this machine after a grace period, or refuse a queued one")
    .runs(loadPause, 'endJob')
    .argument('<job>', 'job ID, ID prefix, or a name from `swarm queue`')
}

function addDataCommands(program: Command): void {
  const load = () => import('./data.ts')
  const add = subcommandAdder(subcommandAdder(program)('data', 'manage named datasets on this machine'))
  add('add', 'register a file or directory as a dataset, without moving it')
    .runs(load, 'addData')
    .argument('<name>', '1 to 32 letters, digits, dots, dashes or underscores')
    .argument('<path>', 'file or directory')
    .option(
      '--only <who>',
      'providers that may get it and results derived from it: mine, friends, names like anna,ben, or attested',
      rejectRepeatedList('--only', only.isAsStrict)
    )
  add('list', 'list named datasets').runs(load, 'listData').alias('ls')
  add('login', "give the node this shell's AWS settings, to renew the keys of running jobs")
    .runs(load, 'logInToBuckets')
    .argument('<url...>', 's3://BUCKET/PREFIX, as the jobs name it')
  add('logout', 'delete the logins for buckets, models and images from your node and your deputy').runs(load, 'logOut')
  add('where', 'list the providers that have had a dataset')
    .runs(() => import('./audit.ts'), 'whereData')
    .argument('<name>', 'a named dataset, or the NAME of --data NAME=PATH')
    .option('--csv', 'print as CSV')
  add('forget', 'ask providers to delete a dataset and the jobs that used it')
    .runs(() => import('./audit.ts'), 'forgetData')
    .argument('<name>', 'a named dataset, or the NAME of --data NAME=PATH')
  add('remove', 'unregister a dataset and remove its rule; its files are kept')
    .runs(load, 'removeData')
    .alias('rm')
    .argument('<name>', 'a name from `swarm data list`')
}

function addVolumeCommands(program: Command): void {
  const load = () => import('./volume/volume.ts')
  const add = subcommandAdder(
    subcommandAdder(program)('volume', 'manage the directories that providers cache for your jobs')
  )
  add('list', 'list your volumes on all providers').runs(load, 'listVolumes').alias('ls')
  add('remove', 'delete a volume from providers')
    .runs(load, 'removeVolume')
    .alias('rm')
    .argument('<name>', 'a name from `swarm volume list`')
    .option('--provider <NAME>', 'only from the provider with this name or peer ID (default: all)')
}

function addReceiptsCommands(program: Command): void {
  const addList = (parent: Command, name: string, summary: string): Command =>
    subcommandAdder(parent)(name, summary)
      .runs(() => import('./receipts.ts'), 'listReceipts')
      .option('--since <TIME>', 'only receipts from this period, like 24h or 7d')
      .option('--job <JOB>', 'only receipts for this job')
      .option('--csv', 'print as CSV')
  const receipts = addList(program, 'receipts', 'list receipts (signed usage records, not payments)')
  addList(receipts, 'list', 'list receipts')
  subcommandAdder(receipts)('verify', 'verify the receipts in a file')
    .runs(() => import('./receipts.ts'), 'verifyReceipts')
    .argument('<file>', 'output of `swarm receipts --json`, or a binary receipt')
}

async function addServiceCommands(program: Command, argv: readonly string[]): Promise<void> {
  const load = () => import('./own-node/service.ts')
  const add = subcommandAdder(subcommandAdder(program)('service', 'run the node as a system service'))
  const install = add('install', 'start the node at boot and restart it after a crash, with its current settings')
    .runs(load, 'installService')
    .optionsGroup(COMMON_GROUP)
    .option('--print', 'print the service file without installing it')
    .option(DEADLINE_OPTION[0], `when the service is stopped, ${DEADLINE_OPTION[1]} (default: 2m)`)
  if (argv.includes('service')) await addSettings(install)
  add('remove', 'stop and uninstall the service').runs(load, 'removeService')
  add('status', 'show whether the service is installed and running').runs(load, 'showService')
}
