/** Reads the log of a running or past job. */
import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { JobFiles } from '../../../files/transfer/job-files.ts'
import { unmarked } from '../../../files/transfer/log-marks.ts'
import type { LogChunk } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import type { FoundJob } from './event-history.ts'

const CHUNK_BYTES = 64 * 1024

export type LogOptions = NonNullable<Parameters<SwarmNode['logs']>[1]>

export async function* readLog(
  found: FoundJob,
  files: Pick<JobFiles, 'log' | 'logFile'>,
  options: LogOptions
): AsyncGenerator<LogChunk> {
  if (found.record?.hasLogMarks !== true || options.marks === true) return yield* readStored(found, files, options)
  // The stored log has markers that separate stdout from stderr. Offsets exclude them, so seeking has to scan from the
  // start.
  const stored = async function* (): AsyncGenerator<Uint8Array> {
    for await (const { bytes } of readStored(found, files, { ...options, offset: 0 })) yield bytes
  }
  const isComplete = (): boolean =>
    options.signal?.aborted !== true && (options.follow === true || found.view.phase === 'ended')
  let position = 0
  for await (const bytes of unmarked(stored(), isComplete)) {
    const skipped = Math.max(0, (options.offset ?? 0) - position)
    if (skipped < bytes.length) yield { offset: position + skipped, bytes: bytes.subarray(skipped) }
    position += bytes.length
  }
}

async function* readStored(
  found: FoundJob,
  files: Pick<JobFiles, 'log' | 'logFile'>,
  { follow = false, offset = 0, signal = new AbortController().signal }: LogOptions
): AsyncGenerator<LogChunk> {
  if (found.isPast) return yield* readFrom(pastLogFile(found, files), offset)
  const log = files.log(found.view.job)
  if (found.view.phase === 'ended') log.complete()
  if (!follow) return yield* readFrom(log.file, offset)
  for await (const bytes of log.read(offset, signal)) {
    yield { offset, bytes }
    offset += bytes.length
  }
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

/** Reads a file from an offset to its current end. */
async function* readFrom(file: string, from: number): AsyncGenerator<LogChunk> {
  await using handle = await open(file, 'r')
  for (let offset = from; ; ) {
    const { bytesRead, buffer } = await handle.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, offset)
    if (bytesRead === 0) return
    yield { offset, bytes: buffer.subarray(0, bytesRead) }
    offset += bytesRead
  }
}
