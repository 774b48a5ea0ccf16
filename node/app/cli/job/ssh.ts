/** `swarm ssh JOB`: runs the system's `ssh` with the settings that `swarm ssh-config` would print. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:os'
import { responseJson } from '../../http/client.ts'
import { rankQuery } from '../attach/rank.ts'
import { sshHost } from '../attach/ssh-host.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { sshSettings } from './ssh-config.ts'

/** Returns the exit code of `ssh`: the remote command's, or 255 if the connection fails. */
export async function sshToJob(invocation: Invocation<{ rank?: string }>): Promise<number> {
  const { flags, args, env } = invocation
  const { rank } = rankQuery(flags.rank)
  const { client, job } = await connectToJob(invocation)
  const { phase } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  if (phase === 'ended') throw new UsageError(`job ${job} has ended`, '`swarm ps --state running` lists running jobs')
  const settings = sshSettings(rank === undefined ? job : `--rank ${rank} ${job}`, flags)
  // Ignore the user's SSH config, which could forward ports or environment variables to a provider.
  const options = ['-F', '/dev/null', ...settings.flatMap((setting) => ['-o', setting])]
  const ssh = spawn('ssh', [...options, '--', sshHost(job), ...args.slice(1)], { stdio: 'inherit', env })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => ssh.kill(signal))
  const [code, signal] = (await once(ssh, 'exit').catch((cause: unknown) => {
    const hint = `install the OpenSSH client, or open a shell without it: swarm exec ${job}`
    throw internalError('ERR_NO_SSH', 'cannot run `ssh`', hint, { cause })
  })) as [number | null, NodeJS.Signals]
  return code ?? 128 + constants.signals[signal]
}
