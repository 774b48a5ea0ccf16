/** Defines `swarm start`. A node makes no other command, since all of them together take a tenth of its start. */
import { Command, Option } from 'commander'
import { swarmVersion, versionLine } from '../../../core/installation.ts'
import { type Action, below, withCommonFlags, wrapActions } from '../../command/command.ts'
import { COMMON_GROUP, GLOBAL_GROUP } from '../../command/help.ts'

/** The program without its commands. */
export function swarm(argv: readonly string[]): Command {
  // Git is asked for the commit, which no other command should wait for.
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
      await (await import('../../connection/connect.ts')).noteRootsNode(command)
    })
  wrapActions(program, withHostFlag)
  return program
}

function withHostFlag(action: Action<object>, path: string): Action<{ on?: string }> {
  return async (invocation) => {
    const { on, ...flags } = invocation.flags
    const host = on ?? (invocation.env['SWARM_ON'] || undefined)
    if (host === undefined) return await action(invocation)
    const { runsOnHost } = await import('../../remote/commands.ts')
    if (!runsOnHost(path.replace('swarm ', ''), host, on !== undefined)) return await action(invocation)
    return await (await import('../../remote/on-host.ts')).runOnHost(host, action, { ...invocation, flags })
  }
}

export async function addStartCommand(program: Command, argv: readonly string[]): Promise<void> {
  const start = below(program)('start', 'start a node, which submits your jobs and offers this machine')
    .runs(() => import('./start.ts'), 'start')
    .optionsGroup(COMMON_GROUP)
    .option('-d, --detach', 'run in the background')
    .option('--dry-run', 'show what this machine would offer, without starting')
  if (argv.includes('start') || argv.includes('completion')) await addSettings(start)
}

/** Adds a flag for each setting. */
export async function addSettings(command: Command): Promise<void> {
  const { configOptions } = await import('../../../core/config/options.ts')
  // It can be repeated for a job, so people repeat it here too.
  const joined = (value: string, before?: string): string => (before === undefined ? value : `${before},${value}`)
  for (const { key, flags, hiddenFlags, description, heading } of configOptions()) {
    if (key === 'dataDir' || key === 'apiSocket') continue
    const option = new Option(flags, description).helpGroup(heading)
    command.addOption(key === 'notify' ? option.argParser(joined) : option)
    if (hiddenFlags !== undefined) command.addOption(new Option(hiddenFlags).helpGroup(heading).hideHelp())
  }
}
