/**
 * Defines the root command and `swarm start`. A starting node builds no other commands, since building them all takes a
 * tenth of its startup time.
 */
import { Command, Option } from 'commander'
import { swarmVersion, versionLine } from '../../../core/installation.ts'
import { type Action, type Invocation, subcommandAdder, withCommonFlags, wrapActions } from '../../command/command.ts'
import { COMMON_GROUP, GLOBAL_GROUP } from '../../command/help.ts'
import { HERE, LOCAL_SERVE_COMMANDS, runsOnHost } from '../../remote/commands.ts'
import { type Naming, namingOf } from '../places/commands.ts'

/** Creates the root `swarm` command, without subcommands. */
export function swarm(argv: readonly string[]): Command {
  // The version line runs git to get the commit, so it is built only for --version.
  const version = argv.some((word) => word === '--version' || word === '-V') ? versionLine() : swarmVersion()
  const program = withCommonFlags(new Command('swarm'))
    .description(
      'Swarm is a peer-to-peer GPU network. Run jobs and serve models on the GPUs of other people, or lend your own.'
    )
    .optionsGroup(GLOBAL_GROUP)
    .option('--on <HOST>', 'submit and follow work through the node on this SSH host (SWARM_ON)')
    .version(version, '-V, --version', 'show the version and commit')
    .enablePositionalOptions()
    .hook('preAction', async (_, command) => {
      if (process.platform !== 'linux' || process.getuid?.() === 0) return
      await (await import('../../connection/connect.ts')).warnAboutRootNode(command)
    })
  wrapActions(program, withHostFlag)
  return program
}

function withHostFlag(action: Action<object>, path: string): Action<{ on?: string }> {
  return async (parsed) => {
    // `--on` may follow a model or a service file.
    const invocation =
      path === 'swarm serve' ? (await import('../serve/after-file.ts')).withFlagsAfterFile(parsed) : parsed
    const { on, ...flags } = invocation.flags
    const host = on ?? (invocation.env['SWARM_ON'] || undefined)
    const command = path.replace('swarm ', '')
    const naming = namingOf(command, { ...invocation, flags })
    if (host === undefined) return await (naming ? runInEitherPlace(naming, action, invocation) : action(invocation))
    const [group, subcommand = ''] = command.split(' ')
    // These commands reach the places of a service themselves.
    const isServe = group === 'serve' && !LOCAL_SERVE_COMMANDS.includes(subcommand)
    const placedFlags = isServe ? { ...flags, on: host } : flags
    if (on === HERE && (isServe || naming !== undefined)) {
      const { SWARM_ON: _, ...env } = invocation.env
      return await action({ ...invocation, flags: placedFlags, env })
    }
    if (command === 'serve leave') return await action(invocation)
    if (!runsOnHost(command, host, on !== undefined)) return await action(invocation)
    if (isServe) return await action({ ...invocation, flags: placedFlags })
    return await (await import('../../remote/on-host.ts')).runOnHost(host, action, { ...invocation, flags })
  }
}

async function runInEitherPlace(
  naming: Naming,
  action: Action<object>,
  invocation: Invocation<object>
): Promise<number | void> {
  const node = await (await import('../places/find-deputy.ts')).nodeWithDeputy(invocation)
  if (node === undefined) return await action(invocation)
  return await (await import('../places/route.ts')).runInPlaceOf(naming, node, action, invocation)
}

export async function addStartCommand(program: Command, argv: readonly string[]): Promise<void> {
  const start = subcommandAdder(program)('start', 'start a node, which submits your jobs and offers this machine')
    .runs(() => import('./start.ts'), 'start')
    .optionsGroup(COMMON_GROUP)
    .option('-d, --detach', 'run in the background')
    .option('--dry-run', 'show what this machine would offer, without starting')
  if (argv.includes('start') || argv.includes('completion')) await addSettings(start)
}

/** Adds a flag for each setting. */
export async function addSettings(command: Command): Promise<void> {
  const { configOptions } = await import('../../../core/config/options.ts')
  // --notify is repeatable for a job, so users repeat it here too.
  const appendValue = (value: string, previous?: string): string =>
    previous === undefined ? value : `${previous},${value}`
  for (const { key, flags, description, heading } of configOptions()) {
    if (key === 'dataDir' || key === 'apiSocket') continue
    const option = new Option(flags, description).helpGroup(heading)
    command.addOption(key === 'notify' ? option.argParser(appendValue) : option)
  }
}
