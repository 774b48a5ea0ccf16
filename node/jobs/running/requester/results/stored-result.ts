/** Tracks a result that is stored on its provider until it is downloaded, deleted, lost or expired. */
import type { JobId, PeerId } from '../../../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../../../../files/blob/errors.ts'
import type { TrailEntry } from '../../../audit/entry.ts'
import type { Trail } from '../../../audit/trail.ts'
import type { JobResult, ResultOptions } from '../../../job.ts'
import type { NodeParts } from '../../parts.ts'

type ProviderOutput = JobResult['providers'][number]

/** Records a download in the audit trail, and copies the expiry time and download path from the trail into `result`. */
export async function trackStoredResult(
  trail: Trail,
  { job, providers }: JobResult,
  { output, isStillNeeded = false }: ResultOptions
): Promise<void> {
  for (const row of providers) {
    if (row.keptUntilAt === undefined) continue
    if (output !== undefined && row.folder !== '' && !row.missing && row.reason === '') {
      await trail.update(job, (entry) => entry && { ...entry, downloadedTo: row.folder, resultGoneAt: undefined })
      if (!isStillNeeded) await trail.releaseResult(job)
    }
    await trail.settled()
    const entry = await trail.get(job)
    if (entry === undefined) continue
    if (row.folder === '') {
      const endTimes = [row.keptUntilAt, entry.resultGoneAt, deletedAt(entry, row.peer)]
      row.keptUntilAt = Math.min(...endTimes.filter((at) => at !== undefined))
      if (entry.downloadedTo !== undefined) row.downloadedTo = entry.downloadedTo
    } else if (entry.isDeletionRequested) {
      // The provider's copy is being deleted, so later jobs read the download, and reruns must detect edits to it.
      delete row.keptUntilAt
    }
  }
}

/**
 * Explains a failed download. If the provider no longer has the result, records that in the audit trail.
 * @returns a message with the cause and the next step
 */
export async function failedDownload(
  { trail, clock }: Pick<NodeParts, 'trail' | 'clock'>,
  job: JobId,
  { peer, keptUntilAt = Infinity }: ProviderOutput,
  error: Error
): Promise<string> {
  const entry = await trail.get(job)
  const rerun = `run the job again, for example with \`swarm job again ${job}\``
  const nextStep =
    entry?.downloadedTo === undefined ? rerun : `use your earlier download in ${entry.downloadedTo}, or ${rerun}`
  const lostMessage = `the provider no longer has the stored result; ${nextStep}`
  if (deletedAt(entry, peer) !== undefined)
    return entry?.resultGoneAt !== undefined
      ? lostMessage
      : `the stored result was deleted at your request; ${nextStep}`
  const nowAt = clock.wallMs()
  if (keptUntilAt <= nowAt) return `the stored result has expired; ${nextStep}`
  // A provider serves a stored result to anyone who knows its digest, so a refusal means that it no longer has it.
  if (!(error instanceof BlobError) || error.code !== BlobErrorCode.refused)
    return `the download from its provider failed: ${error.message}; if a later try fails too, ${nextStep}`
  await trail.update(job, (current) => current && { ...current, resultGoneAt: current.resultGoneAt ?? nowAt })
  return lostMessage
}

function deletedAt(entry: TrailEntry | undefined, peer: PeerId): number | undefined {
  return entry?.holders.find((holder) => holder.peer === peer)?.confirmedAt
}
