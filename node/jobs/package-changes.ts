/** How the packages of a job differ from those of its project. The lead writes that at the start of the log. */
import type { JobId } from '../../protocol/messages/messages.ts'
import { NOTE } from '../files/transfer/log-notes.ts'
import { CHANGES_NOTE, PROJECT_NOTE } from '../lease/environment/layer-names.ts'
import type { JobView } from './job.ts'
import type { SwarmNode } from './node.ts'

type ChangesNode = Pick<SwarmNode, 'logs' | 'findJob'>

/** Begins each line of a log with `--per-node`. */
const RANK_PREFIX = /^\(rank \d+, ip=[^)]*\) /gm

/** One entry for each package, and for Python itself. Never rejects. */
export async function packageChanges(node: ChangesNode, job: JobId): Promise<string[]> {
  const view = await node.findJob(job).catch(() => undefined)
  return [...(view?.packageChanges ?? []), ...(await loggedChanges(node, job))]
}

/** Completes the list of a view, which has only what follows from the job's plan. */
export async function withPackageChanges(node: ChangesNode, view: JobView): Promise<JobView> {
  const logged = await loggedChanges(node, view.job)
  return logged.length === 0 ? view : { ...view, packageChanges: [...(view.packageChanges ?? []), ...logged] }
}

async function loggedChanges(node: ChangesNode, job: JobId): Promise<string[]> {
  const lines = (await headOf(node, job)).replaceAll(RANK_PREFIX, '').split('\n')
  const project = lines.find((line) => line.startsWith(PROJECT_NOTE))?.slice(NOTE.length)
  const note = lines.find((line) => line.startsWith(CHANGES_NOTE))
  // A marker follows ` ; `.
  const packages = note?.slice(CHANGES_NOTE.length).split(/(?<! ); (?=[\w.-]+ \S+ instead of|no )/) ?? []
  return packages.concat(project ?? [])
}

/** One warning that names each change in these jobs once. None if nothing differs. Never rejects. */
export async function packageWarnings(node: ChangesNode, jobs: Iterable<JobId>): Promise<string[]> {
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
