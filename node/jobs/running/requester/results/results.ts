/** The result of an ended job: which outputs were downloaded, and where they are. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { JobId, Outcome } from '../../../../../protocol/messages/messages.ts'
import { makeResultFolder } from '../../../../core/disk/folder.ts'
import { refused } from '../../../../files/buckets/errors.ts'
import { fetchResult } from '../../../../files/data/kept-result.ts'
import { keepOutOfArchives } from '../../../../files/ignored-results.ts'
import type { JobResult, JobView } from '../../../job.ts'
import { type JobRecord, LOG_NAME, onlyInBucket, type UnpackedOutput } from '../../../../files/transfer/job-files.ts'
import { resultOwner } from '../../../../files/transfer/output-fetcher.ts'
import {
  copyFresh,
  fillFresh,
  numberOf,
  outputFolderName,
  placeLog,
  unpackFresh
} from '../../../../files/transfer/output-folder.ts'
import type { NodeParts } from '../../parts.ts'
import { droppedOutputs, lostOutputs } from './lost-outputs.ts'
import { replacedBy } from './replaced-download.ts'
import { failedDownload } from './stored-result.ts'

type ResultParts = Pick<NodeParts, 'files' | 'blobs' | 'bulk' | 'stopping' | 'trail' | 'clock' | 'history'>

/**
 * @param elsewhere a folder into which everything is unpacked once more, with a copy of the log
 * @param projects the directories whose later uploads must not contain that folder
 */
export async function jobResult(
  view: JobView,
  outcome: Outcome,
  record: JobRecord | undefined,
  parts: ResultParts,
  elsewhere?: string,
  projects: readonly string[] = []
): Promise<JobResult> {
  const { job, output } = view
  const { unpacked = [], logName = LOG_NAME } = record ?? {}
  const here = { log: join(output, logName), providers: unpacked.map(rowOf) }
  const { log, providers } =
    elsewhere === undefined ? here : await unpackElsewhere(job, record, parts, elsewhere, here.log, projects)
  const lost = lostOutputs(view, outcome, providers)
  const dropped = droppedOutputs(view, outcome, providers)
  return {
    job,
    outcome,
    output: elsewhere ?? output,
    log,
    providers: [...providers, ...lost],
    ...(dropped.length > 0 && { dropped })
  }
}

/** Whether all outputs of a successful job were delivered. */
export function isWhole(view: JobView, record: JobRecord | undefined): boolean {
  if (record?.upload?.problem !== undefined) return false
  const present = (record?.unpacked ?? []).map(rowOf)
  return (
    lostOutputs(view, view.outcome, present).length === 0 &&
    present.every(({ missing, reason }) => !missing && reason === '')
  )
}

function rowOf({ sha256: _, kept, ...row }: UnpackedOutput): JobResult['providers'][number] {
  return { ...row, ...(kept === undefined ? {} : { keptUntilAt: kept.untilAt }) }
}

async function unpackElsewhere(
  job: JobId,
  record: JobRecord | undefined,
  { files, blobs, bulk, stopping, trail, clock, history }: ResultParts,
  parent: string,
  logBefore: string,
  projects: readonly string[]
): Promise<Pick<JobResult, 'log' | 'providers'>> {
  const { unpacked = [], hasLogMarks } = record ?? {}
  const url = onlyInBucket(record)
  if (url !== undefined)
    throw refused(
      `the result of ${job} was uploaded directly to ${url}: copy it from there with \`aws s3 sync\` or rclone`
    )
  // Before the directory is made, since swarm-results gets its .gitignore only while it is empty.
  for (const project of projects) await keepOutOfArchives(parent, project, project)
  await makeResultFolder(parent)
  const outputs = unpacked.map(({ peer, name, sha256, sizeBytes }) => ({ peer, name, blob: { sha256, sizeBytes } }))
  const folders = outputs.map((each) => outputFolderName(each, outputs))
  // The log can be missing if it was deleted by hand.
  const placed = await placeLog(files.logFile(job), parent, folders, hasLogMarks).catch(() => undefined)
  const providers = await Promise.all(
    unpacked.map(async (unpackedRow, index) => {
      const { sha256, kept } = unpackedRow
      const row = rowOf(unpackedRow)
      const place = [parent, folders[index] ?? row.peer, numberOf(placed)] as const
      const hasArchive = blobs.sizeOf(sha256, resultOwner(job)) !== undefined
      const later = hasArchive ? undefined : await replacedBy(history, job, [row.folder])
      const isHere = row.folder !== '' && (hasArchive || (later === undefined && existsSync(row.folder)))
      if (kept !== undefined && !isHere) {
        const fetch = async (partial: string): Promise<object> => {
          await fetchResult(kept, bulk.keptSource(row.peer), partial, stopping.signal)
          return {}
        }
        const leftBehind = [(kept.leftOut ?? []).map((note) => `the metadata of ${note}`), row.leftBehind ?? []]
          .flat()
          .join('; ')
        return await fillFresh(...place, fetch).then(
          ({ folder }) => ({ ...row, folder, ...(leftBehind === '' ? {} : { leftBehind }) }),
          async (error: Error) => ({
            ...row,
            missing: true,
            reason: await failedDownload({ trail, clock }, job, row, error)
          })
        )
      }
      if (!hasArchive) {
        // Large archives are deleted once they are unpacked.
        if (row.missing) return row
        if (later !== undefined)
          return { ...row, missing: true, reason: `${row.folder} now has the result of ${later}` }
        return await copyFresh(row.folder, ...place).then(
          (folder) => ({ ...row, folder }),
          ({ message }: Error) => ({
            ...row,
            missing: true,
            reason: `its download in ${row.folder} cannot be copied: ${message}`
          })
        )
      }
      // An output that could not be unpacked for lack of space or permission may fit into the new folder.
      const fresh = await unpackFresh(blobs.path(sha256), ...place)
      return { ...row, ...fresh, missing: false }
    })
  )
  return { log: placed === undefined ? logBefore : join(parent, placed), providers }
}
