/** `swarm ssh-config`: prints what `~/.ssh/config` needs so that `ssh`, `scp`, `rsync` and editors find running jobs. */
import { join } from 'node:path'
import { answer } from '../../http/client.ts'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { type CommonFlags, type Invocation } from '../../command/command.ts'
import { findNode, placeFlags } from '../../connection/connect.ts'
import { shellWord } from '../../format/text.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { printJson } from '../../terminal/output.ts'
import { sshHost } from '../attach/ssh-host.ts'
import { hasRootSettings } from '../../../core/config/root-settings.ts'

/** A host that `ssh` reaches through `swarm job pipe`. */
interface Host {
  /** Names or patterns. */
  names: string[]
  /** Arguments of `swarm job pipe`. */
  target: string
}

/** Without a job, one entry for all of them. */
export async function printSshConfig(invocation: Invocation<unknown>): Promise<void> {
  const { flags, args, output } = invocation
  const hosts = args[0] === undefined ? [{ names: ['*.swarm'], target: "'%n'" }] : await hostsOf(invocation)
  if (output.json) return printJson(output, { hosts: hosts.map(({ names }) => names) })
  const entries = hosts.map((host) => entry(host, flags)).join('\n\n')
  // The last line of the file that this is added to may not be complete.
  if (!output.out.isTerminal) return output.out.line(`\n${entries}`)
  output.out.line(entries)
  const [{ names: [name = ''] = [] } = {}] = hosts
  const example = name === '*.swarm' ? 'ssh NAME-OF-THE-JOB.swarm' : `ssh ${name}`
  output.err.line(
    output.err.colors.dim(`\nadd this to ~/.ssh/config, for example with >> ~/.ssh/config; then: ${example}`)
  )
}

/** An entry for the provider that runs the program and, if there are several, one for each. */
async function hostsOf(invocation: Invocation<unknown>): Promise<Host[]> {
  const { client, job } = await connectToJob(invocation)
  const { name, members } = await answer(client.jobs[':job'].$get({ param: { job } }))
  // Others would be patterns, options or several names.
  const jobNames = [...(/^\w[\w.-]*$/.test(name) ? [name] : []), job]
  // A confined node could answer with the name of a real host, and get its connections.
  const isConfined = hasRootSettings((await findNode(invocation.flags, invocation.env)).dataDir)
  const bare = isConfined && name !== invocation.args[0] ? [job] : jobNames
  const ranks = members.length > 1 ? members.map((_, rank) => rank) : []
  return [
    { names: [...bare, ...jobNames.map((each) => sshHost(each))], target: job },
    ...ranks.map((rank) => ({ names: jobNames.map((each) => sshHost(each, rank)), target: `--rank ${rank} ${job}` }))
  ]
}

/**
 * The network has authenticated both nodes, and the server's key lasts only as long as the job, so `ssh` need not ask. The
 * provider is a stranger: it must not get passwords, learn which keys the user has, or use the user's agent and screen.
 */
export function sshSettings(target: string, flags: CommonFlags): string[] {
  const swarm = shellWord(join(COMMANDS_FOLDER, 'swarm')).replaceAll('%', '%%')
  return [
    'User job',
    `ProxyCommand ${swarm} job pipe${placeFlags(flags).replaceAll('%', '%%')} ${target}`,
    'StrictHostKeyChecking no',
    'UserKnownHostsFile /dev/null',
    'PreferredAuthentications none',
    'ForwardAgent no',
    'ForwardX11 no',
    'LogLevel ERROR'
  ]
}

function entry({ names, target }: Host, flags: CommonFlags): string {
  return [`Host ${names.join(' ')}`, ...sshSettings(target, flags)].join('\n  ')
}
