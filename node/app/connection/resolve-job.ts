/** Resolves a job by its id, an id prefix or its name. */
import { answer, type ApiClient } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { connectTo } from './connect.ts'
import { UsageError } from '../command/errors.ts'

/** The shortest id prefix: `j-` and two digits. */
const MIN_PREFIX = 4

/** Ids from the node end up in paths and shell commands, so a confined node must not choose their form. */
export function isJobId(text: string): boolean {
  return /^j-[0-9a-f]{16}$/.test(text)
}

/** Connects to the running node, and finds a job there. Default: the one that the first argument names. */
export async function connectToJob(invocation: Invocation<unknown>, word = invocation.args[0]) {
  const node = await connectTo(invocation)
  return { ...node, job: await resolveJob(node.client, word) }
}

/** Returns the job's id. A name means the latest job of that name. @throws UsageError if no job or several match */
export async function resolveJob(client: ApiClient, text: string | undefined): Promise<string> {
  const word = (text ?? '').normalize()
  if (isJobId(word)) return word
  const matching = word.length >= MIN_PREFIX && 'j-'.startsWith(word.slice(0, 2)) ? await byId(client, word) : []
  if (matching.length === 1 && matching[0] !== undefined) return matching[0].job
  if (matching.length > 1)
    throw new UsageError(
      `${matching.length} job IDs start with '${word}': ${matching.map(({ job }) => job).join(', ')}`
    )
  const latest = async (filter: { plans?: 'false' } = {}) => {
    const { jobs } = await answer(client.jobs.$get({ query: { name: word.slice(0, 64), limit: '1', ...filter } }))
    // 0.1.0 nodes ignore the filter and return all jobs.
    return jobs.find(({ job, name }) => isJobId(job) && name === word)
  }
  const named = await latest()
  // Prefer a real job to a later dry run with the same name.
  if (named?.dryRun === true) return ((await latest({ plans: 'false' })) ?? named).job
  if (named !== undefined) return named.job
  throw new UsageError(
    `no job '${word}'`,
    "`swarm job list` shows this node's jobs; use an ID, an ID prefix, or a name"
  )
}

async function byId(client: ApiClient, id: string): Promise<Array<{ job: string }>> {
  const { jobs } = await answer(client.jobs.$get({ query: { id, limit: '10' } }))
  return jobs.filter(({ job }) => isJobId(job) && job.startsWith(id))
}
