/** How the packages of a job differ from those of its project. The lead writes that at the start of the log. */
import type { JobId } from '../../protocol/messages/messages.ts'
import { CHANGES_NOTE } from '../lease/environment/layer-names.ts'
import type { SwarmNode } from './node.ts'

/** One entry for each package. Never rejects. */
export async function packageChanges(node: Pick<SwarmNode, 'logs'>, job: JobId): Promise<string[]> {
  const note = (await headOf(node, job)).split('\n').find((line) => line.startsWith(CHANGES_NOTE))
  // A marker follows ` ; `.
  return note?.slice(CHANGES_NOTE.length).split(/(?<! ); (?=[\w.-]+ \S+ instead of|no )/) ?? []
}

/** One warning that names each change in these jobs once. None if nothing differs. Never rejects. */
export async function packageWarnings(node: Pick<SwarmNode, 'logs'>, jobs: Iterable<JobId>): Promise<string[]> {
  const changes = new Set<string>()
  for (const job of jobs) for (const change of await packageChanges(node, job)) changes.add(change)
  return changes.size === 0 ? [] : [`packages differ from those of the project: ${[...changes].join('; ')}`]
}

async function headOf(node: Pick<SwarmNode, 'logs'>, job: JobId): Promise<string> {
  try {
    for await (const { bytes } of node.logs(job)) return Buffer.from(bytes).toString()
  } catch {
    // The job has no log, or that has made room for newer ones.
  }
  return ''
}
