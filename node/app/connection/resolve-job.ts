/** Resolves a job by its id, an id prefix or its name. */
import { responseJson, type ApiClient } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { connectTo } from './connect.ts'
import { UsageError } from '../command/errors.ts'
import type { Sink } from '../terminal/output.ts'
import { noteSharedName } from './shared-name.ts'

/** The shortest id prefix: `j-` and two digits. */
const MIN_PREFIX_LENGTH = 4

/**
 * IDs from the node end up in paths and shell commands, so their format is validated: a confined node is not trusted.
 */
export function isJobId(text: string): boolean {
  return /^j-[0-9a-f]{16}$/.test(text)
}

/** Connects to the running node and resolves a job, by default the one named by the first argument. */
export async function connectToJob(invocation: Invocation<unknown>, idOrName = invocation.args[0]) {
  const node = await connectTo(invocation)
  return { ...node, job: await resolveJob(node.client, idOrName, invocation.output.err) }
}

/**
 * Returns the job's ID. A name means the latest job of that name.
 * @param err is told which job was chosen, if others of that name have other commands
 * @throws UsageError if no job or several match
 */
export async function resolveJob(client: ApiClient, text: string | undefined, err?: Sink): Promise<string> {
  const idOrName = (text ?? '').normalize()
  if (isJobId(idOrName)) return idOrName
  const matching =
    idOrName.length >= MIN_PREFIX_LENGTH && 'j-'.startsWith(idOrName.slice(0, 2))
      ? await findByIdPrefix(client, idOrName)
      : []
  if (matching.length === 1 && matching[0] !== undefined) return matching[0].job
  if (matching.length > 1)
    throw new UsageError(
      `${matching.length} job IDs start with '${idOrName}': ${matching.map(({ job }) => job).join(', ')}`
    )
  const latest = async (filter: { plans?: 'false' } = {}) => {
    const { jobs } = await responseJson(
      client.jobs.$get({ query: { name: idOrName.slice(0, 64), limit: '1', ...filter } })
    )
    return jobs.find(({ job, name }) => isJobId(job) && name === idOrName)
  }
  const latestJob = await latest()
  if (err !== undefined && latestJob !== undefined) await noteSharedName(client, idOrName, err)
  // Prefer a real job to a later dry run with the same name. The filter `plans: 'false'` excludes dry runs.
  if (latestJob?.dryRun === true) return ((await latest({ plans: 'false' })) ?? latestJob).job
  if (latestJob !== undefined) return latestJob.job
  throw new UsageError(
    `no job '${idOrName}'`,
    "`swarm job list` shows this node's jobs; use an ID, an ID prefix, or a name"
  )
}

async function findByIdPrefix(client: ApiClient, id: string): Promise<Array<{ job: string }>> {
  const { jobs } = await responseJson(client.jobs.$get({ query: { id, limit: '10' } }))
  return jobs.filter(({ job }) => isJobId(job) && job.startsWith(id))
}
