/** Reads the log of a running or past job. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { JobFiles } from '../../../files/transfer/job-files.ts'
import { unmarked } from '../../../files/logs/log-marks.ts'
import type { LogChunk } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import type { FoundJob } from './event-history.ts'
import { gapBytes } from '../../../core/text/log-gap.ts'
import { type LiveLog, withGapLines } from '../../../files/logs/live-log.ts'
import { storedLog } from '../../../files/logs/log-segments.ts'
import { LOG_START, tailStart } from '../../../files/logs/tail-start.ts'

export type LogOptions = NonNullable<Parameters<SwarmNode['logs']>[1]>

export async function* readLog(
  found: FoundJob,
  files: Pick<JobFiles, 'log' | 'logFile'>,
  options: LogOptions
): AsyncGenerator<LogChunk> {
  const { follow = false, tail, signal } = options
  let { offset = 0 } = options
  const log = logOf(found, files, follow)
  const isComplete = (): boolean => signal?.aborted !== true && (follow || found.view.phase === 'ended')
  // Offsets exclude the markers that separate stdout from stderr, so seeking has to scan from the start.
  const hidesMarks = found.record?.hasLogMarks === true && options.marks !== true
  const start = tail === undefined ? LOG_START : await tailStart(log.file, tail, hidesMarks)
  offset = Math.max(offset, start.shownOffset)
  if (tail !== undefined) yield { offset, bytes: Buffer.alloc(0) }
  const pieces = hidesMarks
    ? unmarked(log.pieces(start.offset, signal), isComplete, start.shownOffset)
    : log.pieces(offset, signal)
  for await (const bytes of withGapLines(pieces, offset)) {
    yield { offset, bytes }
    offset += gapBytes(bytes, offset) ?? bytes.length
  }
}

function logOf(found: FoundJob, files: Pick<JobFiles, 'log' | 'logFile'>, follow: boolean): LiveLog {
  if (found.isPast) return storedLog(pastLogFile(found, files))
  const log = files.log(found.view.job)
  if (found.view.phase === 'ended') log.complete()
  return follow ? log : storedLog(log.file)
}

/**
 * Returns the log file of a past job.
 * @throws NodeError logGone if it was deleted to free space for newer logs
 */
function pastLogFile({ view: { job, output }, record }: FoundJob, files: Pick<JobFiles, 'logFile'>): string {
  const file = files.logFile(job)
  if (existsSync(file)) return file
  const copyHint = record?.logName === undefined ? '' : `; it was also written to ${join(output, record.logName)}`
  throw new NodeError(
    NodeErrorCode.logGone,
    `the log of job ${job} was deleted to make room for newer logs${copyHint}. Raise --history-logs to keep more logs`
  )
}
