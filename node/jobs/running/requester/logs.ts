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
  // Offsets exclude the stream marks, so seeking has to scan from the start.
  const stored = async function* (): AsyncGenerator<Uint8Array> {
    for await (const { bytes } of readStored(found, files, { ...options, offset: 0 })) yield bytes
  }
  const isWhole = (): boolean =>
    options.signal?.aborted !== true && (options.follow === true || found.view.phase === 'ended')
  let at = 0
  for await (const bytes of unmarked(stored(), isWhole)) {
    const skipped = Math.max(0, (options.offset ?? 0) - at)
    if (skipped < bytes.length) yield { offset: at + skipped, bytes: bytes.subarray(skipped) }
    at += bytes.length
  }
}

async function* readStored(
  found: FoundJob,
  files: Pick<JobFiles, 'log' | 'logFile'>,
  { follow = false, offset = 0, signal = new AbortController().signal }: LogOptions
): AsyncGenerator<LogChunk> {
  if (found.isPast) return yield* readFrom(oldLog(found, files), offset)
  const log = files.log(found.view.job)
  if (found.view.phase === 'ended') log.complete()
  if (!follow) return yield* readFrom(log.file, offset)
  for await (const bytes of log.read(offset, signal)) {
    yield { offset, bytes }
    offset += bytes.length
  }
}

/** @throws NodeError logGone if it was deleted to make room for newer logs */
function oldLog({ view: { job, output }, record }: FoundJob, files: Pick<JobFiles, 'logFile'>): string {
  const file = files.logFile(job)
  if (existsSync(file)) return file
  const copy = record?.logName === undefined ? '' : `; it was also written to ${join(output, record.logName)}`
  throw new NodeError(
    NodeErrorCode.logGone,
    `the log of job ${job} was deleted to make room for newer logs${copy}. Raise --history-logs to keep more logs`
  )
}

/** Reads what a file holds now, from an offset to its end. */
async function* readFrom(file: string, from: number): AsyncGenerator<LogChunk> {
  await using handle = await open(file, 'r')
  for (let offset = from; ; ) {
    const { bytesRead, buffer } = await handle.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, offset)
    if (bytesRead === 0) return
    yield { offset, bytes: buffer.subarray(0, bytesRead) }
    offset += bytesRead
  }
}
