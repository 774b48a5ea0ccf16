/** `npm run test:vm`: tests Swarm's npm package on Debian VMs under qemu. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { Argument, Command, Option } from 'commander'
import { findTool } from '../../node/machine/privileged/host/command.ts'
import { providerImage } from './attested/image.ts'
import { FIRMWARE } from './attested/virtual-machine.ts'
import { type Suite, SUITES } from './build/base.ts'
import { CACHE } from './build/cache.ts'
import { packCheckout } from './build/package.ts'
import { diskFor, type Result, runImageScenario, runSuite } from './runner.ts'
import type { Scenario } from './scenario.ts'
import { IMAGE_SCENARIOS, SCENARIOS } from './scenarios/all.ts'
import { printProgress, Shell } from './shell.ts'

/** The programs that the test needs, and their Debian packages. */
const TOOLS = {
  'qemu-system-x86_64': 'qemu-system-x86',
  debootstrap: 'debootstrap',
  mke2fs: 'e2fsprogs',
  ssh: 'openssh-client',
  skopeo: 'skopeo',
  'docker-registry': 'docker-registry'
}

/** Additional programs that only the provider image scenarios need. */
const IMAGE_TOOLS = {
  mmdebstrap: 'mmdebstrap',
  swtpm: 'swtpm',
  mcopy: 'mtools',
  'mkfs.vfat': 'dosfstools',
  sfdisk: 'fdisk'
}

interface Flags {
  suite?: Suite
  package?: string
  confine?: true
  buildOnly?: true
  json?: true
}

const allScenarios = [...SCENARIOS, ...IMAGE_SCENARIOS]
/** One line per scenario. `shows` describes what the scenario verifies. */
const scenarioHelp = allScenarios.map(({ name, shows }) => `  ${name.padEnd(17)}${shows}`).join('\n')
const command: Command = new Command('npm run test:vm --')
  .description("Use Swarm's npm package on Debian machines under qemu, as their owner would.")
  .addArgument(new Argument('[scenario...]', 'default: all').choices(allScenarios.map(({ name }) => name)))
  .addOption(new Option('--suite <SUITE>', 'default: all, or trixie for named scenarios').choices(Object.keys(SUITES)))
  .option('--package <FILE>', 'test this package file (default: npm pack of the files that git tracks)')
  .option('--confine', "confine the guest's node")
  .option('--build-only', 'build the disks, and boot nothing')
  .option('--json', 'print the results as JSON')
  .addHelpText(
    'after',
    `\nScenarios:\n${scenarioHelp}\n\nDisks are kept in ${CACHE}. Delete it to get the newest Debian.`
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
const flags = command.opts<Flags>()
const names = command.args

const canTestImage = (flags.suite ?? 'trixie') === 'trixie'
const imageScenarios = IMAGE_SCENARIOS.filter(
  ({ name }) => canTestImage && (names.length === 0 || names.includes(name))
)

const tools = imageScenarios.length > 0 ? { ...TOOLS, ...IMAGE_TOOLS } : TOOLS
const missing = Object.entries(tools).flatMap(([tool, name]) => (findTool(tool) === undefined ? [name] : []))
if (imageScenarios.length > 0 && !existsSync(FIRMWARE)) missing.push('ovmf')
if (missing.length > 0) command.error(`programs are missing; type: sudo apt-get install ${missing.join(' ')}`)
if (process.arch !== 'x64') command.error('the guests are built with their own programs, which needs an x86-64 machine')
// npm runs scripts in the repository's folder.
const packagePath = flags.package === undefined ? undefined : resolve(process.env['INIT_CWD'] ?? '', flags.package)
if (packagePath !== undefined && !existsSync(packagePath))
  command.error(`there is no file ${packagePath}; \`npm pack\` creates one`)

/**
 * The scenarios to run on a Debian suite. By default, trixie runs all of them, and the other suites run only those
 * marked `everywhere`.
 */
function scenariosOf(suite: Suite): Scenario[] {
  if (suite !== (flags.suite ?? (names.length > 0 ? 'trixie' : suite))) return []
  if (names.length > 0) return SCENARIOS.filter(({ name }) => names.includes(name))
  return SCENARIOS.filter(({ everywhere }) => suite === 'trixie' || everywhere)
}

const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interrupt.abort())

// Not in /tmp, which may be in memory.
const scratch = mkdtempSync('/var/tmp/swarm-vm-')
const logs = mkdtempSync('/var/tmp/swarm-vm-logs-')
const shell = new Shell(join(logs, 'commands.log'), interrupt.signal)
const results: Result[] = []

function record(result: Result): void {
  const { scenario, seconds, error } = result
  printProgress(error === undefined ? `  ✓ ${scenario} (${seconds} s)` : `  ✗ ${scenario} (${seconds} s): ${error}`)
  results.push(result)
}

try {
  printProgress(`all commands and their output: ${shell.log}`)
  const run = {
    shell,
    scratch,
    logs,
    isConfined: flags.confine === true,
    file: packagePath ?? (await packCheckout(shell))
  }
  for (const suite of Object.keys(SUITES) as Suite[]) {
    if (flags.buildOnly) for (const scenario of scenariosOf(suite)) await diskFor(run, suite, scenario)
    else for await (const result of runSuite(run, suite, scenariosOf(suite))) record(result)
  }
  for (const scenario of imageScenarios) {
    if (flags.buildOnly) await providerImage(shell, run.file)
    else record(await runImageScenario(run, scenario))
  }
  process.exitCode = results.some(({ error }) => error !== undefined) ? 1 : 0
} catch (error) {
  printProgress(interrupt.signal.aborted ? 'interrupted' : (error as Error).message)
  process.exitCode = interrupt.signal.aborted ? 130 : 1
} finally {
  rmSync(scratch, { recursive: true, force: true })
}

const failed = results.filter(({ error }) => error !== undefined)
if (process.exitCode === 0) rmSync(logs, { recursive: true })
else printProgress(`the logs are in ${logs}`)
const repeatCommand = `npm run test:vm --${flags.confine ? ' --confine' : ''}`
for (const { suite, scenario } of failed) printProgress(`to repeat: ${repeatCommand} --suite ${suite} ${scenario}`)
if (flags.json) console.log(JSON.stringify({ results }))
else if (!flags.buildOnly) console.log(`${results.length - failed.length} passed, ${failed.length} failed`)
