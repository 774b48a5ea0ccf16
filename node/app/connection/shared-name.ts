/** Says which job a name means, if jobs with different commands have it. Default names are often shared. */
import type { ListedJob } from '../../jobs/job.ts'
import { plain } from '../format/text.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import type { Sink } from '../terminal/output.ts'

const MAX_JOBS = 50
const MAX_COMMAND_CHARS = 100

export async function noteSharedName(client: ApiClient, name: string, err: Sink): Promise<void> {
  const query = { name: name.slice(0, 64), limit: String(MAX_JOBS), plans: 'false' } as const
  const { jobs } = await responseJson(client.jobs.$get({ query }))
  const [latest, ...earlier] = jobs.filter((job) => job.name === name)
  // The jobs of one workload are meant to share their name.
  if (latest === undefined || latest.parent !== undefined) return
  const other = earlier.find((job) => commandText(job) !== commandText(latest))
  if (other === undefined) return
  err.line(`${plain(name)} means the latest job of that name, ${describe(latest)}`)
  err.line(`${err.colors.dim('→')} for an earlier one, use its ID, such as ${describe(other)}`)
}

function commandText({ command, typedCommand = command }: ListedJob): string {
  return typedCommand.join(' ')
}

function describe(job: ListedJob): string {
  const text = commandText(job)
  return plain(`${job.job}: ${text.length > MAX_COMMAND_CHARS ? `${text.slice(0, MAX_COMMAND_CHARS)}…` : text}`)
}
