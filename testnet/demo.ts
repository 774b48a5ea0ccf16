/**
 * `npm run demo`: starts three providers and a requester on this machine, each behind its own emulated home NAT. Trains
 * a small model on the providers, shows how they connected, the result and the receipts, and then removes everything.
 * `--nat mixed` puts one provider behind a NAT that defeats hole punching. `--kill-relay` kills a public node while the
 * program runs. Without network namespaces the nodes run on loopback, and without Linux the demo is a simulation.
 */
import { spawn } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Command, Option } from 'commander'
import pc from 'picocolors'
import { defaultDataDir, stateDir } from '../node/core/config/paths.ts'
import type { LogEvent } from '../node/core/events/events.ts'
import { serverEvents } from '../node/app/http/client.ts'
import type { NodeStatus } from '../node/jobs/node.ts'
import { type PairView, describePairPath } from '../node/network/paths/view.ts'
import { execute } from '../node/app/command/command.ts'
import { shellWord } from '../node/app/format/text.ts'
import { SANDBOX_SETTINGS, type SandboxSetting } from '../node/core/offering/sandbox.ts'
import { returnToOwner } from '../node/core/sudo.mjs'
import { chooseMode, describeMode } from './cli/mode.ts'
import { eventLines } from './local/history.ts'
import { NAT_MIXES, type NatMix } from './local/homes-plan.ts'
import { type NodePlan, planTestnet, type TestnetOptions } from './local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from './local/process.ts'
import { waitForProviders, requireRuntime } from './local/providers.ts'
import { checkVacant } from './local/state.ts'
import { START_TIMEOUT_MS, Testnet } from './local/testnet.ts'

const root = fileURLToPath(new URL('..', import.meta.url))

interface Options {
  keep?: true
  dir: string
  output: string
  sandbox?: SandboxSetting
  nat?: NatMix
  killRelay?: true
}

const options = new Command('npm run demo --')
  .option('--keep', 'keep the network running')
  .option('--dir <folder>', 'testnet directory', join(defaultDataDir(), 'demo'))
  .option('--output <folder>', 'result directory', 'demo-output')
  .addOption(new Option('--sandbox <level>', "the providers' sandbox").choices(SANDBOX_SETTINGS))
  .addOption(new Option('--nat <kind>', 'NAT type of the home routers').choices(NAT_MIXES))
  .option('--kill-relay', 'kill a public node while the program runs')
  .parse()
  .opts<Options>()
const output = resolve(options.output)
/**
 * Two providers are enough, except with `--nat mixed`, where the job must include the one that cannot be hole punched.
 */
const NODE_COUNT = options.nat === 'mixed' ? '3' : '2'
const dir = resolve(options.dir)
const EXIT_INTERRUPTED = 130

function print(line = ''): void {
  process.stderr.write(`${line}\n`)
}

function formatElapsed(start: number): string {
  return pc.dim(`${((performance.now() - start) / 1000).toFixed(1)} s`)
}

/** Runs the command `swarm` as a node's user, with its output on this terminal. Resolves with its exit code. */
async function runSwarm(node: NodePlan, args: string[]): Promise<number> {
  const [file, ...rest] = inNamespace(node.namespace, [process.execPath, cliMain, ...args])
  const child = spawn(file ?? 'nsenter', rest, {
    stdio: ['ignore', 'inherit', 'inherit'],
    cwd: root,
    env: testnetEnvironment(node.env)
  })
  const forward = (): void => {
    child.kill('SIGINT')
  }
  process.on('SIGINT', forward)
  return await new Promise((done) =>
    child.on('exit', (code, signal) => {
      process.off('SIGINT', forward)
      done(code ?? (signal === null ? 120 : EXIT_INTERRUPTED))
    })
  )
}

function describeFiles(folder: string): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => {
      const path = join(entry.parentPath, entry.name)
      return `${relative(process.cwd(), path)}  ${pc.dim(`${statSync(path).size} bytes`)}`
    })
}

async function startTestnet(): Promise<Testnet> {
  const { nat } = options
  const mode = await chooseMode({
    // The demo's own program needs no consent, but a network that stays up runs any program.
    sandbox: options.sandbox ?? (options.keep ? undefined : 'auto'),
    withNat: true,
    namespaceFlags: { '--nat': nat, '--kill-relay': options.killRelay }
  })
  const python = process.env['SWARM_PYTHON']
  const testnetOptions: TestnetOptions = {
    ...mode,
    dir,
    providers: 3,
    requesters: 1,
    seed: 7,
    isTemporary: !options.keep,
    // The set-up has installed Ray for this Python.
    env: (): Record<string, string> => (python === undefined ? {} : { SWARM_PYTHON: python }),
    ...(mode.isLoopback ? {} : { homes: { nat: nat ?? 'easy' } })
  }
  checkVacant(dir, planTestnet(testnetOptions))
  const start = performance.now()
  const where = mode.isLoopback
    ? 'on loopback, since network namespaces are not allowed here'
    : 'each behind a home NAT, and two public bootstrap nodes'
  print(pc.bold(`Three providers and a requester, ${where}`))
  print(pc.dim(`  starting; the first time, this copies 100 MB of Swarm's code to ${stateDir()}`))
  const testnet = await Testnet.up(testnetOptions, ({ node, status, router }) => {
    const location = router === undefined ? node.address : `${router.address}, ${router.nat} NAT`
    print(`  ${pc.green('✓')} ${node.name.padEnd(14)} ${location.padEnd(18)} ${describeNode(node, status)}`)
  })
  print(`  up after ${formatElapsed(start)}`)
  return testnet
}

async function checkProviders(testnet: Testnet, requester: NodePlan): Promise<void> {
  await requireRuntime(testnet)
  const limits = await describeMode(testnet)
  if (limits !== undefined) print(`  ${pc.yellow('!')} ${limits}`)
  await waitForProviders(testnet, [requester], START_TIMEOUT_MS)
}

/** The role `meeting-point` is a public node that acts as bootstrap node and relay. */
function describeNode({ role }: NodePlan, status: NodeStatus): string {
  if (role === 'meeting-point') return 'public bootstrap node and relay'
  if (role === 'requester') return 'only submits jobs'
  const { units, runtimeMissing } = status.provider.settings
  return `offers ${units.map((unit) => `${unit.cpus} CPU, ${unit.memoryMib} MiB`).join('; ') || `nothing: ${runtimeMissing}`}`
}

async function stopTestnet(testnet: Testnet): Promise<void> {
  const start = performance.now()
  await testnet.down()
  print(`  ${pc.green('✓')} nodes stopped, and their network and data removed  ${formatElapsed(start)}`)
}

function printNextSteps(testnet: Testnet, requester: NodePlan): void {
  print()
  print(pc.bold('Try next'))
  if (options.keep) {
    const execPrefix = `scripts/swarm-testnet exec --dir ${shellWord(testnet.dir)} ${requester.name}`
    print(`  ${execPrefix} scripts/swarm job list`)
    print(
      `  ${execPrefix} scripts/swarm run --nodes 3 --cpus 1 --memory 1GB --working-dir testnet/examples/train -o example-output/train -- python train.py`
    )
    print(`  scripts/swarm-testnet status --dir ${shellWord(testnet.dir)}`)
    print(
      `  scripts/swarm-testnet down --dir ${shellWord(testnet.dir)}      ${pc.dim('# the network is still up; this stops it')}`
    )
    return
  }
  print(`  npm run demo -- --keep          ${pc.dim('run the demo and keep the network running')}`)
  print(`  npm start                       ${pc.dim('join a real network and offer this machine')}`)
  print(`  scripts/swarm run --help        ${pc.dim('run your own program')}`)
}

/** Node names, keyed by peer ID. */
async function nodeNamesByPeer(testnet: Testnet): Promise<Map<string, string>> {
  const lookups = testnet.nodes.map(async (node) => [(await testnet.status(node))?.peer ?? '', node.name] as const)
  return new Map(await Promise.all(lookups))
}

/**
 * Describes the connection paths that each pair of providers reported, oldest first, e.g. `direct, punched in 21 ms`.
 */
function describePaths(requester: NodePlan, names: Map<string, string>): string[] {
  const nameOf = (peer: unknown): string => names.get(String(peer)) ?? String(peer)
  const byPair = new Map<string, Set<string>>()
  for (const entry of eventLines(requester.dataDir)) {
    if (entry.event !== 'network:path' || entry['state'] === 'searching') continue
    const pair = `${nameOf(entry.peer)} → ${nameOf(entry['other'])}`
    const pathText = describePairPath(entry as unknown as PairView, nameOf)
    const pairPaths = byPair.get(pair) ?? new Set()
    pairPaths.delete(pathText)
    byPair.set(pair, pairPaths.add(pathText))
  }
  return [...byPair].map(([pair, descriptions]) => `${pair.padEnd(27)}  ${[...descriptions].join(', then ')}`)
}

/**
 * As soon as the program starts, kills the public node that relays between the job's providers, or any public node if
 * they need no relay. Returns undefined if the command ended first.
 */
async function killRelay(
  testnet: Testnet,
  requester: NodePlan,
  names: Map<string, string>,
  signal: AbortSignal
): Promise<NodePlan | undefined> {
  let relay: unknown
  try {
    const events = testnet.client(requester).events.$get({ query: {} }, { init: { signal } })
    for await (const event of serverEvents<LogEvent>(events)) {
      if (event.event === 'network:path') relay = event['relay'] ?? relay
      if (event.event !== 'job:started') continue
      const victim =
        testnet.nodes.find(({ name }) => name === names.get(String(relay))) ??
        testnet.nodes.find(({ role }) => role === 'meeting-point')
      if (victim === undefined) return undefined
      // The kernel keeps relaying for a while after the node dies, so disconnect the machine too.
      await testnet.setConnected(victim, false)
      await testnet.kill(victim)
      return victim
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
  return undefined
}

async function train(testnet: Testnet, requester: NodePlan): Promise<number> {
  await checkProviders(testnet, requester)
  const names = await nodeNamesByPeer(testnet)
  const commandEnded = new AbortController()
  try {
    const killed = options.killRelay ? killRelay(testnet, requester, names, commandEnded.signal) : undefined
    print()
    print(pc.bold(`The job: swarm run --nodes ${NODE_COUNT} --cpus 1 --memory 1GB -- python train.py`))
    const code = await runSwarm(requester, [
      'run',
      '--nodes',
      NODE_COUNT,
      '--cpus',
      '1',
      '--memory',
      '1GB',
      '-y',
      '--working-dir',
      join(root, 'testnet/examples/train'),
      '--output',
      output,
      '--',
      'python',
      'train.py'
    ])
    commandEnded.abort()
    if (code === EXIT_INTERRUPTED) return code
    print()
    print(pc.bold('Connections between the providers'))
    for (const line of describePaths(requester, names)) print(`  ${line}`)
    const victim = await killed
    if (killed !== undefined)
      print(
        `  ${pc.yellow('!')} ${victim === undefined ? 'no public node' : victim.name} was killed while the program was running`
      )
    print()
    print(pc.bold(`Results in ${relative(process.cwd(), output) || '.'}`))
    for (const line of describeFiles(output)) print(`  ${line}`)
    print()
    print(pc.bold('Receipts, signed by both sides'))
    await runSwarm(requester, ['receipts', 'list'])
    return code
  } finally {
    commandEnded.abort()
  }
}

/** Prints an error, and returns the exit code for it. */
function fail(error: unknown): number {
  print(pc.red((error as Error).message))
  return 120
}

async function runOnTestnet(): Promise<number> {
  const testnet = await startTestnet()
  const requester = testnet.node('requester')
  const code = await train(testnet, requester).catch(fail)
  if (!options.keep) {
    print()
    print(pc.bold('Shutting down the network'))
    await stopTestnet(testnet)
  }
  if (code === 0 || options.keep) printNextSteps(testnet, requester)
  return code
}

async function simulate(): Promise<number> {
  if (options.keep ?? options.sandbox ?? options.nat ?? options.killRelay)
    throw new Error('--keep, --sandbox, --nat and --kill-relay are for real providers, which need Linux')
  print(
    pc.bold('Providers need Linux, so this demo simulates them: training jobs on 30 spot instances that come and go')
  )
  const { program } = await import('./cli/program.ts')
  const sizes = ['population.provider.count=30', 'population.requester.count=5', 'workload.jobs.every=15m']
  const flags = [...sizes.flatMap((size) => ['--set', size]), '--out', output]
  const code = await execute(program, ['sim', 'run', 'testnet/scenarios/spot.yaml', ...flags])
  print()
  print('This machine can run real jobs on Linux providers: see "Run a job" in README.md.')
  return code
}

// Under sudo, results in the clone are its owner's, whatever `--output` says.
if (output.startsWith(root)) process.on('exit', () => returnToOwner(root, [output]))
process.exitCode = await (process.platform === 'linux' ? runOnTestnet() : simulate()).catch(fail)
