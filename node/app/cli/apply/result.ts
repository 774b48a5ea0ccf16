/** Finds a job's result on this machine, and what speaks against trusting it. */
import { join } from 'node:path'
import { wasInterrupted } from '../../../../protocol/requester/outcome.ts'
import type { LogEvent } from '../../../core/events/events.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { localPathOf, placesOf } from '../../../files/transfer/result-places.ts'
import type { JobResult, JobView } from '../../../jobs/job.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { statOf } from '../../../files/tree/disk.ts'
import type { Doubt } from '../../apply/plan.ts'
import type { JobRecord } from '../../apply/record.ts'
import { CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { isTrusted } from '../../format/relation.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { exitCodeOf } from '../../job-text/outcome.ts'
import type { PlanRow } from '../../job-text/plan.ts'
import { failingHazards } from '../../../jobs/hazards.ts'

export interface LocalResult {
  result: JobResult
  folders: string[]
  doubts: Doubt[]
  /** The peers that have run the job, in any attempt. */
  providers: string[]
}

/** Downloads the result if it has stayed on its provider, and unpacks it again if it was deleted. */
export async function localResult(client: ApiClient, record: JobRecord, view: JobView): Promise<LocalResult> {
  const request = async (json: { output?: string; folder?: string }): Promise<JobResult> =>
    await responseJson(client.jobs[':job'].result.$post({ param: { job: record.job }, json }))
  let result = await request({})
  let folders = await foldersOf(result, record)
  if (folders === undefined) {
    result = await request({ output: record.output, folder: record.workingDir })
    folders = await foldersOf(result, record)
  }
  if (folders === undefined)
    throw new CliError(
      ExitCode.badResult,
      'ERR_APPLY_NO_RESULT',
      `the result of ${record.job} is not in ${record.output}`,
      `see where it is: swarm job result ${record.job}`
    )
  const { events } = await responseJson(client.jobs[':job'].story.$get({ param: { job: record.job } }))
  const members = [...view.members, ...earlierMembers(events)]
  const doubts: Doubt[] = []
  // One stranger is enough, since members exchange files, and a restart restores those of earlier members.
  if (!members.every(isTrusted) || (await hasFormerStranger(client, members, result))) doubts.push('stranger')
  if (failingHazards(result).some(({ kind }) => kind !== 'wrong')) doubts.push('incomplete')
  const providers = new Set([...members, ...result.providers, ...(result.dropped ?? [])].map(({ peer }) => peer))
  return { result, folders, doubts, providers: [...providers] }
}

/** By local path, the size that each file had before the job appended to it. */
export function sentSizes({ providers }: JobResult, record: JobRecord): Map<string, number> {
  const sizes = new Map<string, number>()
  for (const { folder, downloadedTo = '', appends = [] } of providers.filter((each) => each.appends)) {
    const places = placesOf(folder || downloadedTo, record)
    for (const { name, sentBytes } of appends) sizes.set(localPathOf(name, places, record), sentBytes)
  }
  return sizes
}

/** Whether the result is a backup of one moment, which equals what `kill -9` would have left of a local run. */
export function isWholeBackup({ providers }: JobResult): boolean {
  const others = providers.filter(({ isBackup }) => isBackup !== true)
  const isEmpty = ({ missing, reason, sizeBytes }: (typeof others)[number]): boolean =>
    !missing && reason === '' && sizeBytes === 0
  return others.length < providers.length && others.every(isEmpty)
}

/** Whether the result is a whole backup of a job that ended in a crash. A provider that is back has lost `/tmp`. */
export function isWholeAfterCrash(result: JobResult, { outcome }: JobView): boolean {
  return wasInterrupted(outcome) && result.dropped === undefined && isWholeBackup(result)
}

/** Whether a provider was lost while the program ran. A job that waits for a silent one may have been canceled. */
export function hasLostProvider({ providers }: JobResult, { outcome }: JobView): boolean {
  if (outcome === undefined || !wasInterrupted(outcome)) return false
  return exitCodeOf(outcome, true) === ExitCode.lost || providers.some(({ reason }) => reason !== '')
}

/**
 * Undefined unless all lie in the recorded result directory. A confined node, or the host of `--on`, could name any
 * directory of this machine.
 */
async function foldersOf({ providers }: JobResult, { output }: JobRecord): Promise<string[] | undefined> {
  const named = providers.flatMap(({ folder, downloadedTo = '', missing }) => (missing ? [] : folder || downloadedTo))
  const folders = await Promise.all(named.map(async (folder) => folder && (await realPathOf(join('/', folder)))))
  const isInOutput = (folder: string): boolean =>
    folder !== output && isWithin(folder, output) && statOf(folder)?.isDirectory() === true
  return folders.every(isInOutput) ? folders : undefined
}

async function hasFormerStranger(
  client: ApiClient,
  members: ReadonlyArray<{ peer: string }>,
  result: JobResult
): Promise<boolean> {
  const former = [...result.providers, ...(result.dropped ?? [])].filter(
    ({ peer }) => !members.some((member) => member.peer === peer)
  )
  if (former.length === 0) return false
  const { peer: self, networkMark } = await responseJson(client.status.$get())
  if (networkMark !== undefined) return false
  const { friends } = await responseJson(client.people.$get())
  const { machines: own } = await responseJson(client.people.own.$get())
  const known = [...own, ...friends.flatMap(({ machines }) => machines)].map(({ peer }) => peer)
  return former.some(({ peer }) => peer !== self && !known.includes(peer))
}

/** The chosen providers of the attempts that started before the last one. A lost provider returns no result. */
export function earlierMembers(events: readonly LogEvent[]): PlanRow[] {
  const attempts = events.flatMap(({ event, attempt }) => (event === 'job:started' ? [attempt] : [])).slice(0, -1)
  return events
    .filter(({ event, attempt }) => event === 'job:planned' && attempts.includes(attempt))
    .flatMap((planned) => (planned['plan'] ?? []) as PlanRow[])
    .filter(({ role }) => role === 'member')
}
