/** `swarm job exec JOB -- PROGRAM`: runs a program, or a shell, in the sandbox of a running job. */
import { attach } from '../../http/attach-client.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { nodeSelectionFlags } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain, shellWord } from '../../format/text.ts'
import { syncIfSession } from '../dev-sync/sync-client.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import type { Sink } from '../../terminal/output.ts'
import { rankQuery } from '../attach/rank.ts'
import { runSession } from '../attach/shell-session.ts'

/**
 * Returns the program's exit code, 0 if the user disconnected with `~.`, or `ExitCode.lost` if the connection was lost.
 */
export async function execInJob(invocation: Invocation<{ rank?: string }>): Promise<number> {
  const { flags, args, env, output } = invocation
  const [jobArgument = '', ...argv] = args
  const { client, socket: apiSocket, job } = await connectToJob(invocation)
  await syncIfSession(invocation, job)
  const { socket, provider } = await attach(apiSocket, job, { program: 'shell', ...rankQuery(flags.rank) })
  const providerName = plain(provider).replaceAll(/[^\w.-]/g, '')
  const end = await runSession(socket, { argv, env, place: `job@${providerName}` })
  if ('exitCode' in end) return end.exitCode
  if ('left' in end) {
    output.err.line(`disconnected from ${providerName}; job ${job} keeps running`)
    return ExitCode.ok
  }
  const rank = flags.rank === undefined ? '' : ` --rank ${flags.rank}`
  await explainDisconnect(
    output.err,
    client,
    job,
    providerName,
    `swarm job exec ${shellWord(jobArgument)}${rank}${nodeSelectionFlags(flags)}`
  )
  return ExitCode.lost
}

async function explainDisconnect(
  err: Sink,
  client: ApiClient,
  job: string,
  providerName: string,
  reconnectCommand: string
): Promise<void> {
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
  if (view === undefined)
    return err.line(`the local node stopped, which closed the session; job ${job} keeps running unless it is paid`)
  if (view.phase === 'finishing' || view.phase === 'ended')
    return err.line(`job ${job} has ended, which closed the session`)
  if (view.phase !== 'running')
    return err.line(
      `job ${job} is restarting on other providers, which closed the session; reconnect when it is running`
    )
  err.line(
    `the connection to ${providerName} was lost, and the session's processes were stopped; job ${job} keeps running`
  )
  err.line(`${err.colors.dim('→')} reconnect: ${reconnectCommand}`)
}
