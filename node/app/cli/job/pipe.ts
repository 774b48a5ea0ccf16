/**
 * `swarm job pipe JOB`: connects stdin and stdout to the SSH server of a running job. It is the ProxyCommand for `ssh`.
 */
import { once } from 'node:events'
import { attach } from '../../http/attach-client.ts'
import type { Invocation } from '../../command/command.ts'
import { syncIfSession } from '../dev-sync/sync-client.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { rankQuery } from '../attach/rank.ts'
import { parseHost } from '../attach/ssh-host.ts'

export async function pipeToJob(invocation: Invocation<{ rank?: string }>): Promise<void> {
  const { flags, args } = invocation
  const host = parseHost(args[0] ?? '')
  const { socket: apiSocket, job } = await connectToJob(invocation, host.job)
  await syncIfSession(invocation, job)
  const { socket } = await attach(apiSocket, job, { program: 'ssh', ...rankQuery(flags.rank ?? host.rank) })
  socket.on('error', () => {})
  process.stdin.pipe(socket).pipe(process.stdout)
  await once(socket, 'close')
  process.stdin.unpipe().pause().unref()
}
