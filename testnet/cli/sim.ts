/**
 * `swarm-testnet sim` and its subcommands: the simulator. Each subcommand's module is loaded only when it is used. In
 * the help texts, a cell is one combination of swept parameter values.
 */
import { type Command, InvalidArgumentError, Option } from 'commander'
import type { CompareFlags } from './sim/compare.ts'
import type { InteropFlags } from './sim/interop.ts'
import type { MergeFlags } from './sim/merge.ts'
import type { ReplayFlags } from './sim/replay.ts'
import type { RunFlags } from './sim/run.ts'
import type { ScheduleFlags } from './sim/schedule.ts'
import type { ValidateFlags } from './sim/validate.ts'
import type { VerifyFlags } from './sim/verify.ts'
import type { CalibrateFlags } from './sim/calibrate.ts'
import type { TestnetFlags } from './sim/testnet.ts'
import { chooseMode } from './mode.ts'
import { SANDBOX_SETTINGS } from '../../node/core/offering/sandbox.ts'

const HELP_EPILOG = `
Examples:
  # write a scenario
  swarm-testnet sim init first.yaml
  # run it, write a report
  swarm-testnet sim run first.yaml --seeds 0..9 --out out/first
  # sweep a parameter
  swarm-testnet sim sweep first.yaml --param protocol.kad.k=8,20,40
  # compare two results
  swarm-testnet sim compare out/a out/b

Exit codes: 0 success, 1 invariant violation or hash mismatch, 2 usage error,
120 internal error, 130 interrupted.`

/** Registers the `sim` command and its subcommands. */
export function addSim(program: Command): void {
  const sim = program
    .command('sim')
    .description('simulate networks with churn in virtual time')
    .addHelpText('after', HELP_EPILOG)
  addAuthoringCommands(sim)
  addRunCommands(sim)
  addAnalysisCommands(sim)
  addTestnet(sim)
  addCalibrate(sim)
  sim
    .command('validate')
    .description('compare the simulator with published measurements and theorems')
    .argument('[ids...]', 'checks to run, like V1 V6 (default: all)')
    .option('--seed <n>', 'random seed', parseSeed, 1)
    .option('--traces <folder>', "SkyPilot's spot traces, for V16 (default: use their published numbers)")
    .option('--node <program>', 'path to a Node.js binary of a different major version, for V20')
    .option(
      '--report <file>',
      'also write a page like docs/reference/simulator/validation.md, with its data next to it'
    )
    .option('--json', 'print rows {id, published, ours, tolerance, pass} as JSON on stdout')
    .action(async (ids: string[], flags: ValidateFlags) => (await import('./sim/validate.ts')).validateRows(ids, flags))
}

function addTestnet(sim: Command): void {
  sim
    .command('testnet')
    .description(
      "replay a scenario's jobs, churn and faults on real nodes, and show the metrics beside the simulator's"
    )
    .argument('<file>', 'scenario file, YAML or JSON')
    .option('--seed <n>', 'random seed (default: the one in the file)', parseSeed)
    .option('--set <field=value>', 'set a field, like population.peer.count=10', collectValues)
    .option('--out <folder>', 'directory for the jobs and event logs (default: out/NAME)')
    .addOption(
      new Option('--sandbox <level>', "the providers' sandbox, as for `up` (default: full)").choices(SANDBOX_SETTINGS)
    )
    .option('--json', 'print the result as JSON on stdout')
    .action(async (file: string, flags: TestnetFlags) => {
      const request = { sandbox: flags.sandbox, namespaceFlags: {}, withNat: false, json: flags.json === true }
      await (await import('./sim/testnet.ts')).replayOnTestnet(file, flags, () => chooseMode(request))
    })
}

function addCalibrate(sim: Command): void {
  sim
    .command('calibrate')
    .description(
      'calibrate the models against real libp2p in virtual time, and that against real processes (requires root)'
    )
    .option(
      '--nodes <n>',
      'number of real libp2p nodes in virtual time, or 0 to skip; 60 take two minutes of CPU time and 1.1 GB',
      integerAtLeast(0),
      60
    )
    .option('--processes <n>', 'number of real processes, 12 to 20, or 0 to skip', integerAtLeast(0), 12)
    .option('--seeds <n>', 'number of runs', integerAtLeast(1), 1)
    .option('--write', 'write the result to testnet/sim/calibration.json')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (flags: CalibrateFlags) => (await import('./sim/calibrate.ts')).calibrate(flags))
}

function addAuthoringCommands(sim: Command): void {
  sim
    .command('init')
    .description('write an example scenario with comments to stdout or a file')
    .argument('[file]', 'file to write')
    .option('--force', 'overwrite an existing file')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (file: string | undefined, flags: { force?: true; json?: true }) =>
      (await import('./sim/init.ts')).initScenario(file, flags)
    )
  sim
    .command('metrics')
    .description('list the metrics of a run with their kind, unit and meaning')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (flags: { json?: true }) => (await import('./sim/metrics.ts')).listMetrics(flags))
  sim
    .command('models')
    .description('list the churn models available to scenarios, with their means and sources')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (flags: { json?: true }) => (await import('./sim/models.ts')).listModels(flags))
}

function addRunCommands(sim: Command): void {
  withRunFlags(
    sim
      .command('run')
      .description('run a scenario; print a table with 95% confidence intervals, and write result files and a report')
  ).action(async (file: string, flags: RunFlags) => (await import('./sim/run.ts')).runScenario(file, flags))
  sim
    .command('merge')
    .description('merge the partial results of `sim run --part`')
    .argument('<folders...>', 'result directories of the parts')
    .option('--out <folder>', 'directory for the merged result (default: out/NAME)')
    .option('--json', 'print the summary as JSON on stdout')
    .action(async (folders: string[], flags: MergeFlags) => (await import('./sim/merge.ts')).mergeParts(folders, flags))
  sim
    .command('schedule')
    .description("write a scenario's churn schedule, for `swarm-testnet churn` and `churn: schedule:FILE`")
    .argument('<file>', 'scenario file, YAML or JSON')
    .option('--seed <n>', 'random seed (default: the one in the file)', parseSeed)
    .option('--set <field=value>', 'set a field, like population.peer.count=20', collectValues)
    .option('--json', 'print errors as JSON; the schedule is always JSON Lines')
    .action(async (file: string, flags: ScheduleFlags) =>
      (await import('./sim/schedule.ts')).writeSchedule(file, flags)
    )
  withRunFlags(
    sim.command('sweep').description('run a scenario with several values of its fields, paired by seed')
  ).action(async (file: string, flags: RunFlags) => (await import('./sim/run.ts')).sweepScenario(file, flags))
}

function withRunFlags(command: Command): Command {
  return command
    .argument('<file>', 'scenario file, YAML or JSON')
    .option('--seeds <list>', 'seeds to run, like 0..9 or 1,2,7 (default: those in the file)')
    .option(
      '--out <folder>',
      'directory for report.html, summary.json, metrics.csv and manifest.json (default: out/NAME)'
    )
    .option('--set <field=value>', 'set a field for all cells, like population.peer.count=5000', collectValues)
    .option('--param <field=a,b,c>', 'sweep a field, like protocol.kad.k=8,20,40', collectValues)
    .option('--zip', 'pair the swept lists element by element instead of running every combination')
    .option('--workers <n>', 'number of worker threads (default: one per core)', integerAtLeast(1))
    .option('--check-determinism', 'first run one seed of each cell twice, and show where the runs diverge, if they do')
    .option('--part <n/of>', 'run only one shard, like 2/8; combine the shards with `sim merge`', parseShard)
    .option('--schedules', 'also write the churn schedule of every run')
    .option('--json', 'print the summary as JSON on stdout')
}

function addAnalysisCommands(sim: Command): void {
  sim
    .command('interop')
    .description('run a gossipsub-interop script from libp2p/test-plans on the GossipSub model')
    .argument('<params>', 'params.json written by its run.py --dry-run')
    .option('--nodes <n>', "number of nodes (default: the script's highest node index plus one)", integerAtLeast(2))
    .option('--seed <n>', 'random seed for regions, bandwidths and peer selection', parseSeed, 1)
    .option('--json', 'print the result as JSON on stdout')
    .action(async (params: string, flags: InteropFlags) =>
      (await import('./sim/interop.ts')).runInteropScript(params, flags)
    )
  sim
    .command('compare')
    .description('show the paired differences of two results, with 95% confidence intervals')
    .argument('<a>', 'result directory of `sim run`')
    .argument('<b>', 'a second result directory, or the same one to compare two of its cells')
    .option('--cell-a <n>', 'cell index in A', integerAtLeast(0))
    .option('--cell-b <n>', 'cell index in B', integerAtLeast(0))
    .option('--all', 'show all metrics, not only the main ones')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (a: string, b: string, flags: CompareFlags) =>
      (await import('./sim/compare.ts')).compareRuns(a, b, flags)
    )
  sim
    .command('replay')
    .description('replay a run and show the inputs and decisions of one node')
    .argument('<run>', 'result directory or manifest of `sim run`')
    .requiredOption('--node <n>', 'index of the node', integerAtLeast(0))
    .option('--until <time>', 'stop the run at this time, like 90m')
    .option('--from <time>', 'show entries from this time on')
    .option('--cell <n>', 'index of the cell', integerAtLeast(0), 0)
    .option('--seed <n>', 'seed of the run (default: the first)', parseSeed)
    .option('--limit <n>', 'show at most this many of the last entries', integerAtLeast(1), 200)
    .option('--notes', 'show only text notes')
    .option('--json', 'print the result as JSON on stdout')
    .action(async (run: string, flags: ReplayFlags) => (await import('./sim/replay.ts')).replayRun(run, flags))
  sim
    .command('verify')
    .description('rerun the runs in a manifest and compare every hash')
    .argument('<manifest>', 'manifest.json, or the directory that contains it')
    .option('--seeds <n>', 'rerun only this many seeds', integerAtLeast(1))
    .option('--workers <n>', 'number of worker threads (default: one per core)', integerAtLeast(1))
    .option('--json', 'print the result as JSON on stdout')
    .action(async (manifest: string, flags: VerifyFlags) =>
      (await import('./sim/verify.ts')).verifyManifest(manifest, flags)
    )
}

function parseShard(text: string): { number: number; of: number } {
  const [, number = 0, of = 0] = (/^(\d{1,5})\/(\d{1,5})$/.exec(text) ?? []).map(Number)
  if (number >= 1 && number <= of) return { number, of }
  throw new InvalidArgumentError('expected a shard like 2/8, the second of eight.')
}

function collectValues(value: string, previous: string[] = []): string[] {
  return [...previous, value]
}

function parseSeed(text: string): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && value < 2 ** 32) return value
  throw new InvalidArgumentError('expected an integer from 0 to 4294967295.')
}

function integerAtLeast(min: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min) return value
    throw new InvalidArgumentError(`expected an integer of at least ${min}.`)
  }
}
