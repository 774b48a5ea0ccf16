/** `swarm serve logs SERVICE`: prints the logs of all its replicas. */
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { type LogsFlags, printLog, tailLines } from '../job/logs.ts'

/** With `--follow`, streams all logs concurrently. Otherwise prints them one after another. */
export async function showServiceLogs(invocation: Invocation<LogsFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const client = await connect(invocation)
  const param = { service: args[0] ?? '' }
  const form = output.json ? 'json' : 'labelled'
  const logOptions = { form, follow: flags.follow === true, lines: tailLines(flags) } as const
  const seen = new Set<string>()
  let view = await responseJson(client.services[':service'].$get({ param }))
  for (;;) {
    for (const { job } of view.replicas.filter(({ providers }) => providers.length > 0)) {
      if (seen.has(job)) continue
      seen.add(job)
      // Ignore errors, so that a replica that has just ended does not interrupt the other logs.
      if (logOptions.follow) void printLog(client, output.out, job, logOptions).catch(() => {})
      else await printLog(client, output.out, job, logOptions)
    }
    if (!logOptions.follow) {
      if (seen.size === 0)
        output.err.line(
          `no replica is running; \`swarm job list --name ${view.name}\` shows those that ended, and \`swarm job logs JOB\` shows their logs`
        )
      return
    }
    const query = { since: String(view.version) }
    view = await responseJson(client.services[':service'].wait.$get({ param, query }))
  }
}
