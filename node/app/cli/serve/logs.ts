/** `swarm serve logs SERVICE`: prints the logs of all its replicas. */
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { type LogsFlags, printLog, tailLines } from '../job/logs.ts'
import { openPlaces, type PlaceFlags } from './places.ts'

/** With `--follow`, streams all logs concurrently. Otherwise prints them one after another. */
export async function showServiceLogs(invocation: Invocation<LogsFlags & PlaceFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const param = { service: args[0] ?? '' }
  await using places = await openPlaces(invocation)
  const [on] = places.meant(param.service, flags.on)
  const client = await places.connect(on)
  const swarm = on.startsWith('@') ? 'swarm' : `swarm --on ${on}`
  const form = output.json ? 'json' : 'labelled'
  const logOptions = { form, follow: flags.follow === true, lines: tailLines(flags) } as const
  const seen = new Set<string>()
  let view = await places.ask(on, async () => await responseJson(client.services[':service'].$get({ param })))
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
          `no replica is running; \`${swarm} job list --name ${view.name}\` shows those that ended, and \`${swarm} job logs JOB\` shows their logs`
        )
      return
    }
    const query = { since: String(view.version) }
    view = await responseJson(client.services[':service'].wait.$get({ param, query }))
  }
}
