/**
 * `swarm ssh-config`: prints the `~/.ssh/config` entries that let `ssh`, `scp`, `rsync` and editors reach running jobs.
 */
import { join } from 'node:path'
import { responseJson } from '../../http/client.ts'
import { COMMANDS_FOLDER } from '../../../core/installation.ts'
import { type CommonFlags, type Invocation } from '../../command/command.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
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

/** Without a job argument, prints one wildcard entry for all jobs. */
export async function printSshConfig(invocation: Invocation<unknown>): Promise<void> {
  const { flags, args, output } = invocation
  const hosts = args[0] === undefined ? [{ names: ['*.swarm'], target: "'%n'" }] : await hostsOf(invocation)
  if (output.json) return printJson(output, { hosts: hosts.map(({ names }) => names) })
  const entries = hosts.map((host) => entry(host, flags)).join('\n\n')
  // Start with a newline, since the file being appended to may not end with one.
  if (!output.out.isTerminal) return output.out.line(`\n${entries}`)
  output.out.line(entries)
  const [{ names: [name = ''] = [] } = {}] = hosts
  const example = name === '*.swarm' ? 'ssh NAME-OF-THE-JOB.swarm' : `ssh ${name}`
  output.err.line(
    output.err.colors.dim(`\nadd this to ~/.ssh/config, for example with >> ~/.ssh/config; then: ${example}`)
  )
}

/** One host for the lead member, plus one per rank if the job has several members. */
async function hostsOf(invocation: Invocation<unknown>): Promise<Host[]> {
  const { client, job } = await connectToJob(invocation)
  const { name, members } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  // ssh would read other job names as patterns, options or multiple names.
  const jobNames = [...(/^\w[\w.-]*$/.test(name) ? [name] : []), job]
  // The job's name comes from the node. A compromised confined node could return the name of a real host and hijack SSH
  // connections to it. So use the name without `.swarm` only if the user typed it.
  const isConfined = hasRootSettings((await findNode(invocation.flags, invocation.env)).dataDir)
  const bareNames = isConfined && name !== invocation.args[0] ? [job] : jobNames
  const ranks = members.length > 1 ? members.map((_, rank) => rank) : []
  return [
    { names: [...bareNames, ...jobNames.map((each) => sshHost(each))], target: job },
    ...ranks.map((rank) => ({ names: jobNames.map((each) => sshHost(each, rank)), target: `--rank ${rank} ${job}` }))
  ]
}

/**
 * Host key checking is off: Swarm has already authenticated both nodes, and the server's key lasts only as long as the
 * job. The provider is untrusted, so it must not receive passwords, learn which keys the user has, or use the user's
 * SSH agent or X11 display.
 */
export function sshSettings(target: string, flags: CommonFlags): string[] {
  const swarm = shellWord(join(COMMANDS_FOLDER, 'swarm')).replaceAll('%', '%%')
  return [
    'User job',
    `ProxyCommand ${swarm} job pipe${nodeSelectionFlags(flags).replaceAll('%', '%%')} ${target}`,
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
