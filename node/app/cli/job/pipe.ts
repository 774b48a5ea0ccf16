/** `swarm job pipe JOB`: connects standard input and output with the SSH server of a running job. `ssh` calls it. */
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
  const { socket: api, job } = await connectToJob(invocation, host.job)
  await syncIfSession(invocation, job)
  const { socket } = await attach(api, job, { program: 'ssh', ...rankQuery(flags.rank ?? host.rank) })
  socket.on('error', () => {})
  process.stdin.pipe(socket).pipe(process.stdout)
  await once(socket, 'close')
  process.stdin.unpipe().pause().unref()
}
