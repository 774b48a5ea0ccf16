/** The `swarm-testnet` command, which runs many real nodes on one machine. */
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { resolve } from 'node:path'
import { Command, InvalidArgumentError, Option } from 'commander'
import pc from 'picocolors'
import { tableOf } from '../../node/app/format/table.ts'
import { shellWord } from '../../node/app/format/text.ts'
import { COMMANDS_FOLDER, SUGGESTED_COMMANDS } from '../../node/core/installation.ts'
import { SANDBOX_SETTINGS, type SandboxSetting } from '../../node/core/offering/sandbox.ts'
import { addChurn } from './churn.ts'
import { chooseMode, describeMode } from './mode.ts'
import { NAT_MIXES, type NatMix } from '../local/homes-plan.ts'
import { TestnetError } from '../local/command.ts'
import { type HomeOptions, type NodePlan, planTestnet, type TestnetOptions } from '../local/plan.ts'
import { checkVacant, defaultTestnetDir } from '../local/state.ts'
import { inNamespace, testnetEnvironment } from '../local/process.ts'
import { waitForProviders, requireRuntime } from '../local/providers.ts'
import { START_TIMEOUT_MS, Testnet } from '../local/testnet.ts'
import { addSim } from './sim.ts'

interface CommonOptions {
  dir: string
  json?: true
}
interface UpOptions extends CommonOptions {
  peers: number
  requesters: number
  seed: number
  cpus: number
  memory: number
  claim?: string
  python?: string
  sandbox?: SandboxSetting
  /** The number of providers in emulated home networks, behind NAT. */
  homes?: number
  nat?: NatMix
  /** The number of public nodes that act as bootstrap nodes and relays. */
  meetingPoints?: number
  rate?: number
  delay?: number
}

/** The root command. */
export const program: Command = new Command('swarm-testnet')
  .description('run a testnet of real Swarm nodes on this machine')
  .enablePositionalOptions()
  .exitOverride()
  .configureOutput({ writeErr: () => {}, outputError: () => {} })

function integerParser(min: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (!Number.isInteger(value) || value < min)
      throw new InvalidArgumentError(`expected an integer of at least ${min}.`)
    return value
  }
}

function withCommonOptions(command: Command): Command {
  return command
    .option('--dir <folder>', 'testnet directory', defaultTestnetDir())
    .option('--json', 'print the result as JSON on stdout')
}

withCommonOptions(program.command('up').description('start a testnet'))
  .option('--peers <n>', 'number of providers', integerParser(1), 3)
  .option('--requesters <n>', 'number of nodes that only submit jobs', integerParser(0), 1)
  .option('--seed <n>', 'random seed for names and regions', integerParser(0), 1)
  .option('--cpus <n>', 'CPU cores that each provider offers', integerParser(1), 1)
  .option('--memory <mib>', 'memory in MiB that each provider offers', integerParser(256), 2048)
  .option('--claim <gpus>', "fake GPUs that each provider advertises, for example 'A100:80GB:1'")
  .option('--python <versions>', "Python versions, assigned to the providers round-robin, for example '3.12,3.12,3.11'")
  .addOption(
    new Option(
      '--sandbox <level>',
      "the providers' sandbox; auto takes the best that works, also without root, where jobs may reach your network and at worst run any command as you (default: full)"
    ).choices(SANDBOX_SETTINGS)
  )
  .addOption(
    new Option(
      '--homes <n>',
      'emulate home networks: this many providers and the requester, each behind its own NAT router'
    )
      .argParser(integerParser(1))
      .conflicts('peers')
  )
  .addOption(
    new Option(
      '--nat <kind>',
      'NAT type of the home routers; mixed includes one that resists hole punching; open means no NAT (default: easy)'
    ).choices(NAT_MIXES)
  )
  .option(
    '--meeting-points <n>',
    'number of public bootstrap and relay nodes for the home networks (default: 2)',
    integerParser(1)
  )
  .option('--rate <mbits>', 'bandwidth of each home network in Mbit/s, in both directions', integerParser(1))
  .option('--delay <ms>', 'one-way latency between home networks, in milliseconds', integerParser(1))
  .action(async (options: UpOptions) => {
    const namespaceFlags = {
      '--homes': options.homes,
      '--nat': options.nat,
      '--meeting-points': options.meetingPoints,
      '--rate': options.rate,
      '--delay': options.delay
    }
    const mode = await chooseMode({
      sandbox: options.sandbox,
      namespaceFlags,
      withNat: options.homes !== undefined && options.nat !== 'open',
      json: options.json === true
    })
    const started = performance.now()
    const homes = homeOptions(options)
    const testnetOptions: TestnetOptions = {
      ...mode,
      dir: resolve(options.dir),
      providers: options.homes ?? options.peers,
      requesters: options.requesters,
      seed: options.seed,
      cpus: options.cpus,
      memoryMib: options.memory,
      env: (index, role) => (role === 'provider' ? providerSettings(options, index) : {}),
      ...(homes === undefined ? {} : { homes })
    }
    checkVacant(testnetOptions.dir, planTestnet(testnetOptions))
    const testnet = await Testnet.up(testnetOptions, ({ node }) =>
      log(`  ${pc.green('✓')} ${node.name} at ${node.address}`)
    )
    try {
      // Without `--sandbox`, a testnet that runs no jobs still serves to study the network.
      if (mode.sandbox !== undefined) await requireRuntime(testnet)
      // On a busy machine, the providers' adverts may reach the DHT several seconds after the nodes connect.
      const requesters = testnet.nodes.filter(({ role }) => role === 'requester')
      await waitForProviders(testnet, requesters, START_TIMEOUT_MS)
    } catch (error) {
      await testnet.down().catch(() => {})
      throw error
    }
    log(`${testnet.nodes.length} nodes up after ${((performance.now() - started) / 1000).toFixed(1)} s`)
    const limits = await describeMode(testnet)
    if (limits !== undefined) log(pc.yellow(limits))
    await printStatus(testnet, options)
    if (options.json !== true) log(nextSteps(testnet))
  })

withCommonOptions(program.command('status').description('show all nodes with their peers and leases')).action(
  async (options: CommonOptions) => {
    await printStatus(Testnet.open(resolve(options.dir)), options)
  }
)

withCommonOptions(
  program.command('down').description('stop all nodes and remove everything that the testnet created')
).action(async (options: CommonOptions) => {
  const testnet = Testnet.open(resolve(options.dir))
  await testnet.down()
  if (options.json === true) console.log(JSON.stringify({ down: testnet.id }))
  else log(`testnet ${testnet.id} was removed`)
})

for (const [verb, text] of [
  ['kill', 'kill a node with SIGKILL'],
  ['stop', 'stop a node gracefully'],
  ['start', 'restart a stopped node'],
  ['cut', 'disconnect a node, its uplink (line:NODE) or its router (router:NODE)'],
  ['join', 'reconnect after `cut`']
] as const) {
  withCommonOptions(program.command(`${verb} <node>`).description(text)).action(
    async (target: string, options: CommonOptions) => {
      const testnet = Testnet.open(resolve(options.dir))
      if (verb === 'cut' || verb === 'join') await setConnectivity(testnet, target, verb === 'join')
      else await testnet[verb](testnet.node(target))
      await printStatus(testnet, options)
    }
  )
}

withCommonOptions(
  program.command('renumber <node>').description("change the public IP address of a node's home network")
).action(async (target: string, options: CommonOptions) => {
  const testnet = Testnet.open(resolve(options.dir))
  testnet.requireNetwork('`renumber`')
  await testnet.changeAddress(testnet.node(target))
  await printStatus(testnet, options)
})

/** Disconnects or reconnects a target: a node (`NODE`), its uplink (`line:NODE`) or its router (`router:NODE`). */
async function setConnectivity(testnet: Testnet, target: string, connected: boolean): Promise<void> {
  testnet.requireNetwork(connected ? '`join`' : '`cut`')
  const [, part, name = target] = /^(line|router):(.*)$/.exec(target) ?? []
  const node = testnet.node(name)
  if (part === 'line') await testnet.setHomeUplink(node, connected)
  else if (part === 'router') await testnet.setPower(node, connected)
  else await testnet.setConnected(node, connected)
}

program
  .command('exec <node> [command...]')
  .description("run a command with a node's network and settings")
  .option('--dir <folder>', 'testnet directory', defaultTestnetDir())
  .passThroughOptions()
  .action((target: string, argv: string[], options: CommonOptions) => {
    const testnet = Testnet.open(resolve(options.dir))
    const node = testnet.node(target)
    testnet.checkNamespace(node)
    const [file, ...args] = inNamespace(node.namespace, argv.length > 0 ? argv : [process.env.SHELL ?? 'sh'])
    const env = testnetEnvironment(node.env)
    // Makes the command `swarm` available, as it is for users of real nodes.
    const PATH = `${COMMANDS_FOLDER}:${env['PATH'] ?? ''}`
    const child = spawn(file ?? 'nsenter', args, { stdio: 'inherit', env: { ...env, PATH } })
    process.on('SIGTERM', () => child.kill('SIGTERM'))
    // In a terminal, Ctrl+C also reaches the child. A second SIGINT would kill a command that is already stopping.
    process.on('SIGINT', () => (process.stdin.isTTY ? undefined : child.kill('SIGINT')))
    child.on('error', ({ code }: NodeJS.ErrnoException) => {
      log(`${file}: ${code === 'ENOENT' ? 'command not found' : `cannot be run (${code})`}`)
      process.exitCode = code === 'ENOENT' ? 127 : 126
    })
    child.on('exit', (code, signal) => {
      process.exitCode = code ?? 128 + (signal === null ? 0 : constants.signals[signal])
    })
  })

addChurn(program)
addSim(program)

/** The options for emulated home networks, or undefined without `--homes`. */
function homeOptions({ homes, nat = 'easy', meetingPoints, rate, delay }: UpOptions): HomeOptions | undefined {
  if (homes !== undefined)
    return {
      nat,
      ...(meetingPoints === undefined ? {} : { meetingPoints }),
      ...(rate === undefined ? {} : { rateMbits: rate }),
      ...(delay === undefined ? {} : { delayMs: () => delay })
    }
  if (nat !== 'easy' || [meetingPoints, rate, delay].some((flag) => flag !== undefined))
    throw new TestnetError('ERR_TESTNET_HOMES', '--nat, --meeting-points, --rate and --delay require --homes')
  return undefined
}

/** A provider's environment variables, derived from the flags. */
function providerSettings({ claim, python }: UpOptions, index: number): Record<string, string> {
  const pythons = python?.split(',').map((one) => one.trim()) ?? []
  const pythonVersion = pythons[index % pythons.length]
  return {
    ...(claim === undefined ? {} : { SWARM_CLAIM_GPUS: claim }),
    ...(pythonVersion === undefined ? {} : { SWARM_PYTHON: pythonVersion })
  }
}

/** Writes a status line to stderr. Stdout is reserved for the result. */
function log(line: string): void {
  process.stderr.write(`${line}\n`)
}

async function printStatus(testnet: Testnet, options: CommonOptions): Promise<void> {
  const rows = await Promise.all(testnet.nodes.map(async (node) => ({ node, status: await testnet.status(node) })))
  if (options.json === true) {
    console.log(
      JSON.stringify({
        id: testnet.id,
        dir: testnet.dir,
        nodes: rows.map(({ node, status }) => {
          const { address, nat } = testnet.routerOf(node) ?? {}
          const router = address === undefined ? {} : { router: { address, nat } }
          return { ...node, ...router, running: testnet.running(node), status }
        })
      })
    )
    return
  }
  const table = tableOf({ colors: pc }, rows, [
    { head: 'node', cell: ({ node }) => node.name },
    { head: 'role', cell: ({ node }) => node.role },
    { head: 'address', cell: ({ node }) => addressOf(testnet, node) },
    { head: 'peer', cell: ({ node, status }) => status?.peer.slice(-8) ?? unreachableLabel(testnet, node) },
    { head: 'peers', right: true, cell: ({ status }) => status?.connectedPeers ?? '' },
    { head: 'leases', right: true, cell: ({ status }) => status?.provider.leases.length ?? '' }
  ])
  console.log(table)
  const missing = rows.flatMap(({ node, status }) =>
    node.role === 'provider' && status !== undefined ? [status.provider.settings.runtimeMissing] : []
  )
  for (const reason of new Set(missing)) if (reason !== '') log(pc.yellow(`providers offer nothing: ${reason}`))
}

function addressOf(testnet: Testnet, node: NodePlan): string {
  const router = testnet.routerOf(node)
  return router === undefined ? node.address : `${node.address} behind ${router.address} (${router.nat})`
}

function unreachableLabel(testnet: Testnet, node: NodePlan): string {
  return testnet.running(node) ? 'not responding' : 'down'
}

function nextSteps(testnet: Testnet): string {
  const exampleNode = testnet.nodes.find((node) => node.role === 'requester') ?? testnet.nodes[0]
  const dirFlag = testnet.dir === defaultTestnetDir() ? '' : ` --dir ${shellWord(testnet.dir)}`
  return [
    '',
    'Try next:',
    `  ${SUGGESTED_COMMANDS.testnet} exec${dirFlag} ${exampleNode?.name} swarm run --nodes 2 --cpus 1 --memory 1GB --working-dir testnet/examples/train -o example-output/train -- python train.py`,
    `  ${SUGGESTED_COMMANDS.testnet} exec${dirFlag} ${exampleNode?.name} swarm providers`,
    `  ${SUGGESTED_COMMANDS.testnet} kill${dirFlag} ${testnet.nodes[0]?.name}`,
    `  ${SUGGESTED_COMMANDS.testnet} down${dirFlag}`
  ].join('\n')
}
