/** Defines all commands with their flags. The modules that run a command are imported only when it is called. */
import { Command, Option } from 'commander'
import { ALL_FIELDS } from '../../jobs/fields/parts.ts'
import { MACHINE_FIELDS } from '../../jobs/fields/table.ts'
import { below, HELP_COMMAND } from './command/command.ts'
import { EXIT_CODES } from './command/exit-codes.ts'
import { addJobCommands } from './job/commands.ts'
import { addMaintainerCommands } from './maintainer/commands.ts'
import { addMapCommands } from './map/commands.ts'
import { addPeopleCommands } from './people/commands.ts'
import { addFlags, addRunFlags, several } from './run/submission/flags.ts'
import { addServeCommands } from './serve/commands.ts'
import { addSettings, addStartCommand, swarm } from './start/command.ts'
import { addStepsCommands } from './step-runs/commands.ts'
import { addTuneCommands } from './tune/commands.ts'

const DEADLINE = ['--deadline <TIME>', 'end the jobs that still run after this time, like 10m'] as const

/** @param argv the arguments that will be parsed: `start` has a flag for each setting, whose table other commands do not load */
export async function createProgram(argv: readonly string[]): Promise<Command> {
  const program = swarm(argv)
    .helpCommand(...HELP_COMMAND)
    .addHelpText(
      'after',
      '\nFirst steps:\n  swarm start                                      start a node, which joins the network and offers this machine\n  swarm run --nodes 2 -- python train.py           run a program on two providers\n  swarm providers --gpus A100:40GB                 list providers with such a GPU\n  swarm doctor                                     find out what this machine lacks'
    )
  const add = below(program)
  await addStartCommand(program, argv)
  add('stop', 'stop the node on this machine')
    .runs(() => import('./own-node/stop.ts'), 'stopNode')
    .addOption(
      new Option('--force', 'even if jobs of others run here, which are then ended').conflicts(['whenIdle', 'deadline'])
    )
    .option('--when-idle', 'take no new jobs of others, and stop when those that run here have ended')
    .option(DEADLINE[0], `with --when-idle: ${DEADLINE[1]}`)
  add('drain', 'take no new jobs of others, and wait until those that run here have ended')
    .runs(() => import('./own-node/drain.ts'), 'drainNode')
    .option(...DEADLINE)
  addRunFlags(add('run', 'run a program on other machines'))
    .runs(() => import('./run-file.ts'), 'runProgramOrSteps')
    .usage('[flags] -- PROGRAM [ARGS…]\n       swarm run [flags] job.yaml [flags] [-- PROGRAM [ARGS…]]')
    .argument('[program...]', 'the program and its arguments, as typed on a provider, or a job file')
    .passThroughOptions()
    .addHelpText(
      'after',
      () =>
        `\nExit codes: the program's own, or\n${EXIT_CODES.map(({ code, meaning }) => `  ${String(code).padStart(3)}  ${meaning}`).join('\n')}\n  130  interrupted with Ctrl+C; the job continues`
    )
  addNotebookCommand(program)
  add('dashboard', 'open a page in your browser that shows this machine, its jobs and the network')
    .runs(() => import('./own-node/dashboard.ts'), 'openDashboard')
    .option('--no-browser', 'only print the address')
    .option('--listen [ADDRESS]', 'let phones and other machines open it, which may look, pause and stop')
    .option('--no-listen', 'let only this machine open it again')
  add('status', 'show what this node is, offers and does').runs(() => import('./own-node/status.ts'), 'showStatus')
  add('peers', 'list the peers of this node')
    .runs(() => import('./own-node/peers.ts'), 'showPeers')
    .option('-a, --all', 'also list remembered peers that are not connected')
  addNetworkCommands(program)
  addFlags(add('providers', 'list the providers in the network'), MACHINE_FIELDS)
    .runs(() => import('./providers.ts'), 'showProviders')
    .option('--limit <N>', 'how many to list at most (default: 32)')
    .option(
      '-w, --wide',
      'show full peer ids, and the disk, driver, compute capability and utilisation of each machine'
    )
    .option('--measure', 'measure how fast the units of providers are that this node does not know yet (some seconds)')
  addProviderCommands(program)
  addJobCommands(program)
  add('ssh-config', 'print what ~/.ssh/config needs for ssh, scp, rsync and editors to reach running jobs')
    .runs(() => import('./job/ssh-config.ts'), 'printSshConfig')
    .argument('[job]', 'only for this job')
  addTuneCommands(program)
  addMapCommands(program)
  addStepsCommands(program)
  addServeCommands(program)
  addDataCommands(program)
  add('mcp', 'let coding agents run programs and serve models, over standard input and output')
    .runs(() => import('./mcp/mcp.ts'), 'serveAgents')
    .option('--max-cost <CREDITS>', 'most that agents may spend in 24 hours (default: 5)')
  addReceiptsCommands(program)
  await addServiceCommands(program, argv)
  add('setup', 'install what this machine needs to run jobs')
    .runs(() => import('./own-node/setup.ts'), 'setup')
    .option('--remove', 'remove what was installed; identity, settings and results stay')
    .option('--data', 'with --remove: remove those too')
  add('update', 'bring Swarm to another version, and say what changed')
    .runs(() => import('./update/update.ts'), 'update')
    .argument('[file]', 'the new package file, if Swarm was installed from one')
    .option('-y, --yes', 'start the running node again at once; jobs of others that run there are ended')
    .option('--drain', 'start the running node again when the jobs of others there have ended')
  add('doctor', 'check this machine, with the command that fixes each fault')
    .runs(() => import('./own-node/doctor.ts'), 'showDoctor')
    .option('--gpu', 'test each GPU in a sandbox, and print a report that can be shown to others')
  add('config', 'list all settings, their values, and where these come from').runs(
    () => import('./own-node/config.ts'),
    'showConfig'
  )
  const key = add('key', 'show whose key this node has').runs(() => import('./own-node/key.ts'), 'showKey')
  below(key)('new', 'give this node another key, as a copied data folder needs it; everything else stays').runs(
    () => import('./own-node/key.ts'),
    'newKey'
  )
  add('completion', 'print a script that completes commands, flags and jobs in your shell')
    .runs(() => import('./completion/completion.ts'), 'printCompletion')
    .argument('<shell>', 'bash, zsh or fish')
    .addOption(new Option('--state <STATE>').hideHelp())
  addPeopleCommands(program)
  addMaintainerCommands(program)
  return program
}

function addNotebookCommand(program: Command): void {
  const notebook = below(program)('notebook', 'open JupyterLab on a leased machine in your browser, or return to it')
    .runs(() => import('./notebook/notebook.ts'), 'openNotebook')
    .usage('[flags]\n       swarm notebook JOB')
    .argument('[job]', 'a notebook that runs already: its id, the first characters of it, or its name')
    .option('--idle <TIME>', 'end after this time without a busy kernel and an open page (default: 30m)')
    .option('--no-browser', 'only print the address')
  for (const option of addRunFlags(new Command()).options) {
    const name = option.attributeName()
    if (NOT_FOR_NOTEBOOKS.has(name)) continue
    option.description = IN_NOTEBOOKS[name] ?? option.description
    notebook.addOption(option)
  }
}

/** Flags of `swarm run` that say nothing about a notebook, or that a notebook sets itself. */
const NOT_FOR_NOTEBOOKS: ReadonlySet<string> = new Set([
  ...ALL_FIELDS.filter(([, { not = [] }]) => not.includes('notebook')).map(([name]) => name),
  'dryRun',
  'quiet'
])

/** What some flags mean here. */
const IN_NOTEBOOKS: Readonly<Record<string, string>> = {
  memory: 'memory per node, like 16GB (default: 2GB)',
  requirements: 'requirements file for pip, for what the notebook needs beyond JupyterLab, Ray and numpy',
  env: 'variable for the notebook; K alone takes the value from this shell; can be repeated',
  name: 'name of the job (default: notebook)',
  detach: 'print the address and leave the notebook running'
}

function addNetworkCommands(program: Command): void {
  const load = () => import('./network/network.ts')
  const about = 'show in which network this node is, and the invitation to a closed one'
  const add = below(below(program)('network', about).runs(load, 'showNetwork'))
  add('show', 'the same').runs(load, 'showNetwork')
  add('new', 'make a closed network, enter it, and print the invitation for others')
    .runs(load, 'newNetwork')
    .argument('<name>', '1 to 32 lower-case letters, digits or dashes')
  add('renew', 'give this closed network a new secret; who does not get the new invitation is out').runs(
    load,
    'renewNetwork'
  )
  add('leave', 'go back to the usual network').runs(load, 'leaveNetwork')
}

function addProviderCommands(program: Command): void {
  const load = () => import('./provider/provider.ts')
  const pause = () => import('./provider/pause.ts')
  const provider = below(program)('provider', 'show or change what this machine offers, and to whom')
  const add = below(provider.runs(load, 'showProvider'))
  add('set', 'change what this machine offers')
    .runs(load, 'setProvider')
    .option('--allow <PEERS>', 'also run jobs of these: me (of nobody else), friends, everyone, or peer ids', several)
    .option('--disallow <PEERS>', 'no longer run jobs of these: friends, everyone, or peer ids', several)
    .option('--price <CREDITS>', 'price of a GPU hour')
    .option('--region <REGION>', 'region of this machine')
    .option('--name <NAME>', 'name that others see beside the peer id')
    .option('--max-term <TIME>', 'longest lease, like 24h')
    .option('--hours <HOURS>', 'when jobs are taken, like 22-8 or mon-fri 18-8, sat-sun; always removes the limit')
    .option('--power-limit <WATTS>', 'most power of a GPU during jobs, like 250W; none: its own limit')
    .option('--images <WHICH>', 'container images that may run here: on, off, or registries like docker.io,ghcr.io')
    .option('--max-archive <MIB>', 'largest working directory that is accepted, packed, in MiB')
    .option('--attach', 'let requesters into their own running jobs here (default)')
    .option('--no-attach', 'let nobody into running jobs')
    .option('--offer', 'offer this machine')
    .option('--no-offer', 'offer nothing; running jobs continue')
  add('pause', 'take no new jobs of others for a while, also after a restart of the node')
    .runs(pause, 'pauseProvider')
    .option('--for <TIME>', 'how long, like 2h (default: until `swarm provider resume`)')
    .option('--now', 'also end the jobs that run here; they may save their work first')
  add('resume', 'take jobs again, after a pause or `swarm drain`').runs(pause, 'resumeProvider')
  add('history', 'list what has run here: whose it was, when, and how much it took')
    .runs(() => import('./provider/hosted.ts'), 'showHosted')
    .option('--month <MONTH>', 'like 2026-12 (default: this month)')
    .option('--csv', 'print it as CSV')
  add('price', 'show what others ask for such a machine, and how many jobs passed this one by for its price').runs(
    () => import('./provider/price.ts'),
    'showPrice'
  )
  add('end', 'end one job of somebody else that runs here; it may save its work first')
    .runs(pause, 'endJob')
    .argument('<job>', 'its id, or the first characters of it')
}

function addDataCommands(program: Command): void {
  const load = () => import('./data.ts')
  const add = below(below(program)('data', 'name data sets on this machine, which jobs then read by name'))
  add('add', 'give a file or folder a name; it stays where it is')
    .runs(load, 'addData')
    .argument('<name>', '1 to 32 letters, digits, dots, dashes or underscores')
    .argument('<path>', 'a file or a folder')
  add('list', 'list the named data sets').runs(load, 'listData').alias('ls')
  add('remove', 'forget a name; the files stay')
    .runs(load, 'removeData')
    .alias('rm')
    .argument('<name>', 'a name from `swarm data list`')
}

function addReceiptsCommands(program: Command): void {
  const addList = (parent: Command, name: string, summary: string): Command =>
    below(parent)(name, summary)
      .runs(() => import('./receipts.ts'), 'listReceipts')
      .option('--since <TIME>', 'only those of the last 7d, 24h, …')
      .option('--job <JOB>', 'only those of one job')
      .option('--csv', 'print them as CSV')
  const receipts = addList(program, 'receipts', 'list receipts: signed records of use, not payments')
  addList(receipts, 'list', 'list receipts')
  below(receipts)('verify', 'check the receipts in a file')
    .runs(() => import('./receipts.ts'), 'verifyReceipts')
    .argument('<file>', 'output of `swarm receipts --json`, or the bytes of a receipt')
}

async function addServiceCommands(program: Command, argv: readonly string[]): Promise<void> {
  const load = () => import('./own-node/service.ts')
  const add = below(below(program)('service', 'start the node at boot and after a crash'))
  const install = add('install', 'start the node at boot and after a crash, with the settings that it has now')
    .runs(load, 'installService')
    .option('--print', 'only show the file that would be written')
    .option(DEADLINE[0], `when the service is stopped, ${DEADLINE[1]} (default: 2m)`)
  if (argv.includes('service')) await addSettings(install)
  add('remove', 'stop the service and remove it').runs(load, 'removeService')
  add('status', 'show whether the service is there and runs').runs(load, 'showService')
}
