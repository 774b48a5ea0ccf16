/** Finds uploaded files of which a recent job has returned a newer version. */
import { realpathSync, type Stats } from 'node:fs'
import { join, relative } from 'node:path'
import { shownName } from '../../files/archive/byte-names.ts'
import { type IncludingJob, includedOf } from '../../files/archive/include/included.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { type Repository, uploadRoot } from '../../files/archive/upload-root.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { namesIn, statOf, versionOf } from './disk.ts'
import { placesOf } from './places.ts'
import { applyCommand, type JobRecord, recentRecords } from './record.ts'

/** Larger files are compared by their times, since a submission must not wait for checkpoints to be read. */
const MAX_COMPARED_BYTES = 1 << 20
const MAX_NAMED_FILES = 3

export interface Upload {
  dir: string
  without?: readonly string[] | undefined
  job: IncludingJob & { repository?: Repository | undefined }
}

interface Rewritten {
  path: string
  from: string
}

/** Reads nothing of the project unless a result has a file that exists there too. */
export async function unappliedWarning(upload: Upload): Promise<string | undefined> {
  const workingDir = realpathSync(upload.dir)
  const project = uploadRoot(workingDir, upload.job)
  let isSent: ((path: string) => boolean) | undefined
  for (const record of recentRecords(project)) {
    const outdated = new Set<string>()
    for (const file of rewrittenFiles(record)) {
      isSent ??= await sentTest(project, upload)
      if (isSent(file.path) && (await differs(file))) outdated.add(shownName(relative(workingDir, file.path)))
      if (outdated.size > MAX_NAMED_FILES) break
    }
    if (outdated.size === 0) continue
    const names = [...outdated]
    const listed = names.slice(0, MAX_NAMED_FILES).join(', ')
    const files = names.length > MAX_NAMED_FILES ? `${listed} and more` : listed
    return `this sends your old ${files}, but ${record.job} returned a newer version; to use that, first run: ${applyCommand(record)}`
  }
  return undefined
}

/** The returned files whose local version is from before the submission. */
function* rewrittenFiles(record: JobRecord): Generator<Rewritten> {
  const { output, project, submittedAt } = record
  const members = statOf(output)?.isDirectory() === true ? namesIn(output).map((name) => join(output, name)) : []
  // With `--output`, the directory may also hold the results of earlier jobs.
  const isOfJob = (info: Stats | undefined): boolean => info?.isDirectory() === true && info.ctimeMs >= submittedAt
  const queue = members
    .filter((folder) => isOfJob(statOf(folder)) && !isWithin(project, folder))
    .flatMap((folder) => [...placesOf(folder, record)].map(([name, path]) => ({ path, from: join(folder, name) })))
  for (const { path, from } of queue) {
    const local = isWithin(path, project) ? statOf(path) : undefined
    const returned = local && statOf(from)
    if (local === undefined || returned === undefined) continue
    if (local.isDirectory() && returned.isDirectory())
      for (const name of namesIn(from)) queue.push({ path: join(path, name), from: join(from, name) })
    else if (!local.isDirectory() && !returned.isDirectory() && local.mtimeMs < submittedAt) yield { path, from }
  }
}

async function sentTest(project: string, { dir, without, job }: Upload): Promise<(path: string) => boolean> {
  const { selectEntries } = await import('../../files/archive/select.ts')
  const { entries } = await selectEntries(project, {
    maxEntries: ARCHIVE_LIMITS.maxEntries,
    isListing: true,
    without,
    repository: job.repository,
    included: includedOf(realpathSync(dir), job)
  })
  const packed = new Set(entries.map(({ path }) => join(project, path)))
  // Large included paths travel as datasets.
  const datasets = (job.data ?? []).flatMap(({ path = '' }) => (statOf(path) === undefined ? [] : realpathSync(path)))
  return (path) => packed.has(path) || datasets.some((dataset) => isWithin(path, dataset))
}

async function differs({ path, from }: Rewritten): Promise<boolean> {
  const local = statOf(path)
  const returned = statOf(from)
  if (local === undefined || returned === undefined) return false
  if (local.size !== returned.size) return true
  if (local.size > MAX_COMPARED_BYTES) return Math.abs(local.mtimeMs - returned.mtimeMs) >= 1
  return (await versionOf(path, local)) !== (await versionOf(from, returned))
}
