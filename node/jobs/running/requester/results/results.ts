/**
 * The result of an ended job: which outputs were downloaded, and where they are. An output's `kept` field describes the
 * copy that is stored on its provider.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { JobId, Outcome } from '../../../../../protocol/messages/messages.ts'
import { makeResultFolder } from '../../../../core/disk/folder.ts'
import { refused } from '../../../../files/buckets/errors.ts'
import { fetchResult } from '../../../../files/data/kept-result.ts'
import { excludeFromUploads } from '../../../../files/ignored-results.ts'
import type { JobResult, JobView } from '../../../job.ts'
import { type JobRecord, LOG_NAME, onlyInBucket, type UnpackedOutput } from '../../../../files/transfer/job-files.ts'
import { resultOwner } from '../../../../files/transfer/output-fetcher.ts'
import {
  copyToNewFolder,
  fillNewFolder,
  logNumberOf,
  outputFolderName,
  placeLog,
  unpackToNewFolder
} from '../../../../files/transfer/output-folder.ts'
import { BACKUP_NOTE } from '../../../../files/transfer/result-notes.ts'
import type { NodeParts } from '../../parts.ts'
import { droppedOutputs, lostOutputs, missingRow } from './lost-outputs.ts'
import { removeFiles } from '../../restarts/folder.ts'
import { replacedBy } from './replaced-download.ts'
import { failedDownload } from './stored-result.ts'

type ResultParts = Pick<NodeParts, 'files' | 'blobs' | 'bulk' | 'stopping' | 'trail' | 'clock' | 'history'>

/**
 * @param copyDir a folder in which to unpack another copy of the outputs and the log
 * @param projects working directories whose future uploads must exclude that folder
 */
export async function jobResult(
  view: JobView,
  outcome: Outcome,
  record: JobRecord | undefined,
  parts: ResultParts,
  copyDir?: string,
  projects: readonly string[] = []
): Promise<JobResult> {
  const { job, output } = view
  const { unpacked = [], logName = LOG_NAME } = record ?? {}
  const original = { log: join(output, logName), providers: unpacked.map(providerOutputOf) }
  const { log, providers } =
    copyDir === undefined ? original : await unpackCopy(job, record, parts, copyDir, original.log, projects)
  const lost = lostOutputs(view, outcome, providers)
  const explained = (record?.dropped ?? []).map((row) => missingRow(row, row.reason))
  const isExplained = ({ peer }: { peer: string }): boolean => explained.some((row) => row.peer === peer)
  const dropped = [...explained, ...droppedOutputs(view, outcome, providers).filter((row) => !isExplained(row))]
  return {
    job,
    outcome,
    output: copyDir ?? output,
    log,
    providers: [...providers, ...lost],
    ...(view.cachedModels && { cachedModels: view.cachedModels }),
    ...(view.unshared && { unshared: view.unshared }),
    ...(view.hazards && { hazards: view.hazards }),
    ...(dropped.length > 0 && { dropped })
  }
}

/** Whether all outputs of a successful job were delivered. */
export function isResultComplete(view: JobView, record: JobRecord | undefined): boolean {
  if (record?.upload?.problem !== undefined) return false
  const present = (record?.unpacked ?? []).map(providerOutputOf)
  return (
    lostOutputs(view, view.outcome, present).length === 0 &&
    present.every(({ missing, reason }) => !missing && reason === '')
  )
}

function providerOutputOf({ sha256: _, kept, ...row }: UnpackedOutput): JobResult['providers'][number] {
  return { ...row, ...(kept === undefined ? {} : { keptUntilAt: kept.untilAt }) }
}

/**
 * Writes another copy of the outputs and the log into `parent`. Each output comes from its local archive, an earlier
 * download or its provider.
 */
async function unpackCopy(
  job: JobId,
  record: JobRecord | undefined,
  { files, blobs, bulk, stopping, trail, clock, history }: ResultParts,
  parent: string,
  originalLog: string,
  projects: readonly string[]
): Promise<Pick<JobResult, 'log' | 'providers'>> {
  const { unpacked = [], hasLogMarks } = record ?? {}
  const url = onlyInBucket(record)
  if (url !== undefined)
    throw refused(
      `the result of ${job} was uploaded directly to ${url}: copy it from there with \`aws s3 sync\` or rclone`
    )
  // Do this before creating the directory, since swarm-results gets its .gitignore only while it is empty.
  for (const project of projects) await excludeFromUploads(parent, project, project)
  await makeResultFolder(parent)
  const outputs = unpacked.map(({ peer, name, sha256, sizeBytes }) => ({ peer, name, blob: { sha256, sizeBytes } }))
  const folders = outputs.map((each) => outputFolderName(each, outputs))
  // The log can be missing if it was deleted by hand.
  const copiedLogName = await placeLog(files.logFile(job), parent, folders, hasLogMarks).catch(() => undefined)
  const providers = await Promise.all(
    unpacked.map(async (unpackedRow, index) => {
      const { sha256, kept } = unpackedRow
      const row = providerOutputOf(unpackedRow)
      const destination = [parent, folders[index] ?? row.peer, logNumberOf(copiedLogName)] as const
      // The provider's archive lacks what this node has added from the backup.
      const hasBackup = row.folder !== '' && existsSync(join(row.folder, BACKUP_NOTE))
      const hasArchive = !hasBackup && blobs.sizeOf(sha256, resultOwner(job)) !== undefined
      const overwritingJob = hasArchive ? undefined : await replacedBy(history, job, [row.folder])
      const hasLocalCopy = row.folder !== '' && (hasArchive || (overwritingJob === undefined && existsSync(row.folder)))
      if (kept !== undefined && !hasLocalCopy) {
        const fetch = async (partial: string): Promise<void> => {
          await fetchResult(kept, bulk.keptSource(row.peer), partial, stopping.signal)
        }
        return await fillNewFolder(...destination, fetch).then(
          ({ folder }) => ({ ...row, folder }),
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
        if (overwritingJob !== undefined)
          return { ...row, missing: true, reason: `${row.folder} now has the result of ${overwritingJob}` }
        return await copyToNewFolder(row.folder, ...destination).then(
          (folder) => ({ ...row, folder }),
          ({ message }: Error) => ({
            ...row,
            missing: true,
            reason: `its download in ${row.folder} cannot be copied: ${message}`
          })
        )
      }
      // An output that could not be unpacked earlier, for lack of space or permission, may succeed in the new folder.
      const { listing: _, ...unpackedCopy } = await unpackToNewFolder(blobs.path(sha256), ...destination)
      const surplus = await files.surplus(job, unpackedRow)
      await removeFiles(unpackedCopy.folder, surplus)
      return surplus.length === 0
        ? { ...row, ...unpackedCopy, missing: false }
        : { ...row, folder: unpackedCopy.folder }
    })
  )
  return { log: copiedLogName === undefined ? originalLog : join(parent, copiedLogName), providers }
}
