/** What a project's uploaded files were at a submission, which tells the user's later edits from what the job got. */
import type { Stats } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import type { Included } from '../../files/archive/include/included.ts'
import type { Repository } from '../../files/archive/upload-root.ts'
import { parentsOf, stampOf, statOf, versionOf } from '../../files/tree/disk.ts'
import { hasSettled } from '../../files/settled.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { readLedger, writersOf } from './ledger.ts'
import { type JobRecord, readRecord, recentJobs, recordsFolder, removeExpired, rootOf } from './record.ts'

/** A submission must not wait for checkpoints to be read. */
const MAX_READ_BYTES = 16 << 20

export interface Sent {
  stamp: string
  /** Absent for a large file, and for one of a dataset. */
  version?: string | undefined
  /** Release 0.9.0 recorded none. */
  mode?: number
  /** Set if the job got an earlier job's version, of which the size is known only if the job has appended to it. */
  isInherited?: true
}

/** By absolute path. */
export type Baseline = ReadonlyMap<string, Sent>

export interface Upload {
  included: Included
  /** Absolute paths that stay out. */
  without: readonly string[]
  repository: Repository | undefined
}

/** Runs while the job starts. A file that has changed since the submission is left out, and so counts as edited. */
export async function writeBaseline(dataDir: string, record: JobRecord, upload: Upload): Promise<void> {
  const { job, project, submittedAt } = record
  const { selectEntries } = await import('../../files/archive/select.ts')
  const { paths, large } = upload.included
  const options = { ...upload, included: { paths, large: [] }, maxEntries: Infinity, isListing: true }
  const { entries } = await selectEntries(project, options)
  const earlierJob = recentJobs(dataDir, project).find((other) => other !== job) ?? job
  const earlier = readBaseline(dataDir, earlierJob)
  const earlierAt = readRecord(dataDir, earlierJob)?.submittedAt ?? 0
  const baseline = new Map<string, Sent>()
  const pause = pacer()
  for (const entry of entries) {
    await pause()
    const path = join(project, entry.path)
    const info = entry.info ?? statOf(path)
    if (info === undefined || (!info.isDirectory() && info.ctimeMs > submittedAt)) continue
    const stamp = stampOf(info)
    const { mode } = info
    const known = earlier.get(path)
    if (known?.stamp === stamp && hasSettled(info.ctimeMs, earlierAt)) baseline.set(path, { ...known, mode })
    else if (!info.isDirectory() && (info.size > MAX_READ_BYTES || large.some((dataset) => isWithin(path, dataset))))
      baseline.set(path, { stamp, mode })
    else {
      const version = await versionOf(path, info).catch(() => undefined)
      if (info.isDirectory() || stampOf(statOf(path)) === stamp) baseline.set(path, { stamp, version, mode })
    }
  }
  await saveBaseline(dataDir, job, baseline)
  removeExpired(baselinesFolder(dataDir), job)
}

async function saveBaseline(dataDir: string, job: string, baseline: Baseline): Promise<void> {
  await makeFolder(baselinesFolder(dataDir), 0o700)
  await replaceFile(join(baselinesFolder(dataDir), job), JSON.stringify([...baseline]), { isDurable: false })
}

/**
 * Adds what the job got from the jobs that it continues. Call it once their results are applied.
 * @param sentBytes by path, the size of each file that the job has only appended to
 */
export async function addInherited(
  dataDir: string,
  record: JobRecord,
  sentBytes: ReadonlyMap<string, number>
): Promise<void> {
  const { job, project, continues = [] } = record
  const baseline = new Map(readBaseline(dataDir, job))
  for (const [path, entry] of readLedger(dataDir, rootOf(record))) {
    if (!isWithin(path, project) || !writersOf(entry).some((writer) => continues.includes(writer.job))) continue
    if (entry.version === '') {
      baseline.delete(path)
      continue
    }
    // The job has not seen what the user or another job has added.
    const isAsGot = entry.isNotReturned !== true && writersOf(entry).every((writer) => continues.includes(writer.job))
    baseline.set(path, inherited(0, isAsGot && entry.isAppend !== true ? entry.version : undefined))
    for (const parent of parentsOf(path))
      if (parent !== project && isWithin(parent, project) && !baseline.has(parent))
        baseline.set(parent, { stamp: '', version: 'folder' })
  }
  for (const [path, sizeBytes] of sentBytes) {
    const sent = baseline.get(path)
    if (isWithin(path, project) && (sent === undefined || sizeOf(sent) !== sizeBytes))
      baseline.set(path, inherited(sizeBytes))
  }
  await saveBaseline(dataDir, job, baseline)
}

function inherited(sizeBytes: number, version?: string): Sent {
  return { stamp: `0 ${sizeBytes} 0 0`, version, isInherited: true }
}

/** Empty if there is none, or if it is damaged. */
export function readBaseline(dataDir: string, job: string): Baseline {
  return new Map(readJsonSync<Array<[string, Sent]>>(join(baselinesFolder(dataDir), job)))
}

/** @param version that of the file as it is now */
export function isAsSent(sent: Sent, info: Stats, version: string): boolean {
  if (sent.version !== undefined) return sent.version === version
  // The ctime comes last in a stamp. A backup program or a new hard link changes it too.
  const withoutCtime = (stamp: string): string => stamp.slice(0, stamp.lastIndexOf(' '))
  return withoutCtime(sent.stamp) === withoutCtime(stampOf(info))
}

/** The size comes second in a stamp. */
export function sizeOf({ stamp }: Sent): number {
  return Number(stamp.split(' ')[1])
}

function baselinesFolder(dataDir: string): string {
  return join(recordsFolder(dataDir), 'baselines')
}
