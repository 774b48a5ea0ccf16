/** How a job's packages differ from its project's. The lead checks this, and writes the differences to the log. */
import type { JobId } from '../../protocol/messages/messages.ts'
import { CHECK_DONE, CHECK_PENDING, NOTE } from '../files/transfer/log-notes.ts'
import { NO_PROJECT } from '../lease/environment/check/findings.ts'
import { CHANGES_NOTE, PROJECT_NOTE } from '../lease/environment/layer-names.ts'
import type { JobView } from './job.ts'
import type { SwarmNode } from './node.ts'
import { GAP_PATTERN } from '../core/text/log-gap.ts'

type JobLogReader = Pick<SwarmNode, 'logs' | 'findJob'>

/** The prefix of each log line with `--per-node`. */
const RANK_PREFIX = /^\(rank \d+, ip=[^)]*\) /
/** The line length limit. A setup script's progress bar can fill megabytes without a line break. */
const MAX_LINE_CHARS = 65_536

/** One entry for each package, and for Python itself. Never rejects. */
export async function packageChanges(node: JobLogReader, job: JobId): Promise<string[]> {
  const view = await node.findJob(job).catch(() => undefined)
  return await allChanges(node, job, view)
}

/** Adds the logged differences to a view, which lists only those that follow from the job's plan. */
export async function withPackageChanges(node: JobLogReader, view: JobView): Promise<JobView> {
  const changes = await allChanges(node, view.job, view)
  return changes.length === 0 ? view : { ...view, packageChanges: changes }
}

async function allChanges(node: JobLogReader, job: JobId, view: JobView | undefined): Promise<string[]> {
  const notes = await notesOf(node, job)
  const logged = notes.flatMap((line) => (line.startsWith(CHANGES_NOTE) ? line.slice(CHANGES_NOTE.length) : []))
  // Prefer the note about a failed project build, which also gives the reason.
  const project = notes.find((line) => line.startsWith(PROJECT_NOTE))?.slice(NOTE.length)
  const fromLog = project === undefined ? logged : [...logged.filter((each) => !each.startsWith(NO_PROJECT)), project]
  const fromOutcome = view?.outcome?.diagnosis?.differences ?? []
  return [...new Set([...(view?.packageChanges ?? []), ...fromLog, ...fromOutcome])]
}

/** One warning that names each change in these jobs once. None if nothing differs. Never rejects. */
export async function packageWarnings(node: JobLogReader, jobs: Iterable<JobId>): Promise<string[]> {
  const changes = new Set<string>()
  for (const job of jobs) for (const change of await packageChanges(node, job)) changes.add(change)
  return changes.size === 0 ? [] : [`packages differ from those of the project: ${[...changes].join('; ')}`]
}

/** The warnings about how one job differed from a local run. Never rejects. */
export async function jobWarnings(node: JobLogReader, job: JobId): Promise<string[]> {
  const view = await node.findJob(job).catch(() => undefined)
  const hazards = view?.hazards?.map(({ warning }) => warning) ?? []
  return (await packageWarnings(node, [job])).concat(hazards, await modelWarnings(node, [job]))
}

/** The warnings about models that came from a cache. Never rejects. */
export async function modelWarnings(node: JobLogReader, jobs: Iterable<JobId>): Promise<string[]> {
  const views = await Promise.all([...jobs].map(async (job) => await node.findJob(job).catch(() => undefined)))
  return views.flatMap((view) => view?.cachedModels ?? []).map(({ warning }) => warning)
}

/**
 * Returns Swarm's own log lines (notes) from the start of a job's log. If a setup script runs first, it reads on to the
 * end of the package check.
 */
async function notesOf(node: Pick<SwarmNode, 'logs'>, job: JobId): Promise<string[]> {
  const notes: string[] = []
  const decoder = new TextDecoder()
  let rest = ''
  let isCheckPending = false
  let hasGap = false
  try {
    for await (const { bytes } of node.logs(job)) {
      const lines = (rest + decoder.decode(bytes, { stream: true })).split('\n')
      rest = lines.pop()?.slice(0, MAX_LINE_CHARS) ?? ''
      for (const line of lines.map((each) => each.replace(RANK_PREFIX, ''))) {
        if (line === CHECK_DONE) return notes
        isCheckPending ||= line === CHECK_PENDING
        hasGap ||= GAP_PATTERN.test(line)
        if (line.startsWith(NOTE)) notes.push(line)
      }
      if (!isCheckPending) return [...notes, rest]
    }
  } catch {
    // The job has no log, or it was deleted to free space for newer ones.
  }
  return hasGap ? [...notes, `${CHANGES_NOTE}unknown, since the log has no result of their check`] : notes
}
