/** Finds uploaded files of which a recent job has returned a newer version. */
import { realpathSync, type Stats } from 'node:fs'
import { basename, join, relative } from 'node:path'
import { withParents } from '../../core/disk/folder.ts'
import { someNames } from '../../core/text/some-names.ts'
import { shownName } from '../../files/archive/byte-names.ts'
import { type IncludingJob, includedOf } from '../../files/archive/include/included.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { type Repository, uploadRoot } from '../../files/archive/upload-root.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { namesIn, statOf, versionOf } from '../../files/tree/disk.ts'
import { placesOf } from './places.ts'
import { applyCommand, type JobRecord, recentRecords } from './record.ts'

/** Larger files are compared by their times, since a submission must not wait for checkpoints to be read. */
const MAX_COMPARED_BYTES = 1 << 20
/** Further small files are compared by their sizes. */
const MAX_COMPARED_FILES = 200
const MAX_NAMED_FILES = 3

export interface Upload {
  dir: string
  without?: readonly string[] | undefined
  job: IncludingJob & { repository?: Repository | undefined }
}

/** An uploaded file of which a job has returned a newer version. */
export interface Outdated {
  path: string
  /** Relative to the working directory. */
  name: string
  record: JobRecord
}

interface Rewritten {
  path: string
  from: string
  local: Stats
}

/** Those of the newest job come first. Lists the project only if a result has another version of one of its files. */
export async function findOutdated(upload: Upload): Promise<Outdated[]> {
  const workingDir = realpathSync(upload.dir)
  const project = uploadRoot(workingDir, upload.job)
  const outdated: Array<{ path: string; record: JobRecord }> = []
  let compared = 0
  // An earlier job may have uploaded more or less of the repository than this one.
  const records = withParents(workingDir)
    .flatMap(recentRecords)
    .filter(({ isSettled }) => isSettled !== true)
  for (const record of records.sort((a, b) => b.submittedAt - a.submittedAt))
    for (const file of returnedFiles(record))
      if (file.local.mtimeMs < record.submittedAt && (await differs(file, ++compared <= MAX_COMPARED_FILES)))
        outdated.push({ path: file.path, record })
  if (outdated.length === 0) return []
  const isSent = await sentTest(project, upload, new Set(outdated.map(({ path }) => basename(path))))
  return outdated.filter(({ path }) => isSent(path)).map((file) => ({ ...file, name: relative(workingDir, file.path) }))
}

export function outdatedWarning(outdated: readonly Outdated[]): string | undefined {
  const record = outdated[0]?.record
  if (record === undefined) return undefined
  const names = outdated.flatMap((file) => (file.record === record ? shownName(file.name) : []))
  const files = someNames([...new Set(names)], MAX_NAMED_FILES)
  return `this sends your old ${files}, but ${record.job} returned a newer version; to use that, first run: ${applyCommand(record)}`
}

/** Leaves out a recurring job's own outputs: the files that it has written again, as an earlier job of its name did. */
export function withoutOwnOutputs(outdated: readonly Outdated[], ended: JobRecord): Outdated[] {
  const written = new Set(Array.from(returnedFiles(ended), ({ path }) => path))
  return outdated.filter(({ path, record }) => record.name !== ended.name || !written.has(path))
}

/** The returned files that the project has too. */
function* returnedFiles(record: JobRecord): Generator<Rewritten> {
  const { output, project, submittedAt } = record
  const members = statOf(output)?.isDirectory() === true ? namesIn(output).map((name) => join(output, name)) : []
  // With `--output`, the directory may also hold the results of earlier jobs.
  const isOfJob = (info: Stats | undefined): boolean => info?.isDirectory() === true && info.ctimeMs >= submittedAt
  const queue = members
    .filter((folder) => isOfJob(statOf(folder)) && !isWithin(project, folder))
    .flatMap((folder) => [...placesOf(folder, record)].map(([name, path]) => ({ path, from: join(folder, name) })))
    .filter(({ path }) => isWithin(path, project))
  for (const { path, from } of queue) {
    const local = statOf(path)
    if (local === undefined) continue
    if (local.isDirectory() && statOf(from)?.isDirectory() === true)
      for (const name of namesIn(from)) queue.push({ path: `${path}/${name}`, from: `${from}/${name}` })
    else if (!local.isDirectory()) yield { path, from, local }
  }
}

/** @param names only files with these names are examined */
async function sentTest(
  project: string,
  { dir, without, job }: Upload,
  names: ReadonlySet<string>
): Promise<(path: string) => boolean> {
  const { selectEntries } = await import('../../files/archive/select.ts')
  const { entries } = await selectEntries(project, {
    maxEntries: ARCHIVE_LIMITS.maxEntries,
    isListing: true,
    filePattern:
      names.size > MAX_COMPARED_FILES ? undefined : new RegExp(`(^|/)(${[...names].map(RegExp.escape).join('|')})$`),
    without,
    repository: job.repository,
    included: includedOf(realpathSync(dir), job)
  })
  const packed = new Set(entries.map(({ path }) => join(project, path)))
  // Large included paths travel as datasets.
  const datasets = (job.data ?? []).flatMap(({ path = '' }) => (statOf(path) === undefined ? [] : realpathSync(path)))
  return (path) => packed.has(path) || datasets.some((dataset) => isWithin(path, dataset))
}

async function differs({ path, from, local }: Rewritten, mayRead: boolean): Promise<boolean> {
  const returned = statOf(from)
  if (returned === undefined || returned.isDirectory()) return false
  if (local.size !== returned.size) return true
  if (local.size > MAX_COMPARED_BYTES) return Math.abs(local.mtimeMs - returned.mtimeMs) >= 1
  return mayRead && (await versionOf(path, local)) !== (await versionOf(from, returned))
}
