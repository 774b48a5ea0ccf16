/**
 * Gives a job the files of the jobs that it has waited for. Only the CLI applies results, and it may not run until both
 * have ended, so the results are laid over the waiting job's snapshot.
 */
import { createWriteStream } from 'node:fs'
import { mkdir, rm } from 'node:fs/promises'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createZstdCompress } from 'node:zlib'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import type { IgnoreRules } from '../../../files/archive/ignore-rules.ts'
import type { RequestedData } from '../../../files/data/own-sets.ts'
import type { PinnedSets } from '../../../files/data/pinned-sets.ts'
import type { UnpackedOutput } from '../../../files/transfer/job-files.ts'
import { readDeleted } from '../../../files/transfer/result-notes.ts'
import { entriesOf } from '../../../files/transfer/result-places.ts'
import { statOf, versionOf } from '../../../files/tree/disk.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { JobSubmission, UnappliedJob } from '../../job.ts'
import type { Snapshot } from './deferred-submission.ts'
import { LayeredTree } from './results/layered-tree.ts'

const DATASET_NAME = 'earlier-jobs'

export interface ContinuationOptions {
  /** An empty directory that lasts as long as the job, and may hold a dataset. */
  scratch: string
  pinnedSets: Pick<PinnedSets, 'filesOf' | 'pinWithout'>
  /** @throws DataError if the result is not on this disk */
  outputsOf: (job: string) => Promise<UnpackedOutput[]>
}

/**
 * Of the project's unapplied jobs, those that a job waits for, directly or through another.
 * @param afterOf the jobs that a job was submitted to wait for
 * @throws NodeError earlierFailed
 */
export async function continuedJobs(
  unapplied: readonly UnappliedJob[],
  after: readonly string[],
  afterOf: (job: string) => Promise<readonly string[]>
): Promise<UnappliedJob[]> {
  const ids = new Set(unapplied.length === 0 ? [] : after)
  for (const id of ids) for (const earlier of await afterOf(id)) ids.add(earlier)
  const continued = unapplied.filter(({ job }) => ids.has(job))
  const refusal = continued.find((each) => each.refusal !== undefined)?.refusal
  if (refusal !== undefined) throw new NodeError(NodeErrorCode.earlierFailed, refusal)
  return continued
}

/** Resolves with the submission to pack, and the paths that the earlier jobs have written or deleted. */
export async function withEarlierFiles(
  snapshot: Snapshot,
  { scratch, pinnedSets, outputsOf }: ContinuationOptions
): Promise<{ submission: JobSubmission; paths: string[] }> {
  const { unapplied: { root = '', jobs = [] } = {}, data = [] } = snapshot
  if (jobs.length === 0) return { submission: snapshot, paths: [] }
  await rm(scratch, { recursive: true, force: true })
  await mkdir(scratch, { recursive: true, mode: 0o700 })
  const { unpackArchive } = await import('../../../files/archive/unpack.ts')
  const { writeTar } = await import('../../../files/archive/write-tar.ts')
  const tree = new LayeredTree(join(scratch, 'upload'), join(scratch, 'large'))
  await unpackArchive(snapshot.source.archive, tree.uploadDir, { maxBytes: Infinity, maxUnpackedBytes: Infinity })
  const included = await includedFiles(data, pinnedSets)
  for (const files of included.values())
    for (const { path, file, sizeBytes } of files) tree.include(path, file, sizeBytes)
  const isIgnored = swarmIgnoreOf(tree.uploadDir)
  for (const job of jobs) await addResult(tree, { root, job, isIgnored }, await outputsOf(job.job))

  const archive = join(scratch, 'upload.tar.zst')
  const tar = writeTar(tree.uploadDir, tree.uploadEntries(), { files: 0, bytes: 0, leftOut: [] })
  await pipeline(tar, createZstdCompress(), createWriteStream(archive, { mode: 0o600 }))
  await rm(tree.uploadDir, { recursive: true })
  const sets: RequestedData[] = []
  for (const set of data) {
    const files = included.get(set) ?? []
    const outdated = files.flatMap(({ path, name }) => (tree.hasChanged(path) ? name : []))
    if (outdated.length === 0) sets.push(set)
    else if (outdated.length < files.length) {
      const listing = await pinnedSets.pinWithout(set.listing ?? '', outdated)
      sets.push({ ...set, listing, copy: undefined, except: [...(set.except ?? []), ...outdated] })
    }
  }
  if (tree.hasLargeFiles()) sets.push({ name: DATASET_NAME, path: tree.largeDir, placeIn: '', isResult: true })
  return { submission: { ...snapshot, source: { archive }, data: sets }, paths: tree.changedPaths() }
}

interface IncludedFile {
  /** In its dataset, and in the upload. */
  name: string
  path: string
  /** On this disk. */
  file: string
  sizeBytes: number
}

/** The files of the datasets that carry a part of the project. */
async function includedFiles(
  data: readonly RequestedData[],
  pinnedSets: ContinuationOptions['pinnedSets']
): Promise<Map<RequestedData, IncludedFile[]>> {
  const included = new Map<RequestedData, IncludedFile[]>()
  for (const set of data) {
    const { path: root, placeIn, listing } = set
    if (root === undefined || placeIn === undefined || listing === undefined) continue
    const files = await pinnedSets.filesOf(listing)
    if (files === undefined)
      throw new NodeError(NodeErrorCode.sourceMissing, `the list of files in ${root} is gone: submit the job again`)
    const folder = statOf(root)?.isFile() === true ? dirname(root) : root
    included.set(
      set,
      files.map(({ path: name, sizeBytes }) => ({
        name,
        path: join(placeIn, name),
        file: join(folder, name),
        sizeBytes
      }))
    )
  }
  return included
}

type IsIgnored = (path: string, isFolder: boolean) => Promise<boolean>

/** Git's rules do not count, since a job also gets the ignored files that an earlier one returned. */
function swarmIgnoreOf(dir: string): IsIgnored {
  const known = new Map<string, Promise<IgnoreRules | undefined>>()
  /** Undefined for a directory that is ignored. */
  const rulesIn = async (folder: string): Promise<IgnoreRules | undefined> => {
    if (folder === '.') return await readRules(dir, undefined, false)
    const rules = await rulesOf(dirname(folder))
    const name = basename(folder)
    if (rules === undefined || rules.ignores(name, true, false)) return undefined
    return await readRules(join(dir, folder), { rules, name }, false)
  }
  const rulesOf = (folder: string): Promise<IgnoreRules | undefined> => {
    const rules = known.get(folder) ?? rulesIn(folder)
    known.set(folder, rules)
    return rules
  }
  return async (path, isFolder) => (await rulesOf(dirname(path)))?.ignores(basename(path), isFolder, false) ?? true
}

/**
 * A job gets only the project, and has a `.git` of its own.
 * @throws NodeError earlierFailed
 */
async function addResult(
  tree: LayeredTree,
  { root, job, isIgnored }: { root: string; job: UnappliedJob; isIgnored: IsIgnored },
  outputs: readonly UnpackedOutput[]
): Promise<void> {
  const inUpload = (path: string): string | undefined =>
    path !== root && isWithin(path, root) && !isWithin(path, join(root, '.git')) ? relative(root, path) : undefined
  for (const { folder } of outputs)
    for (const name of await readDeleted(folder)) {
      const path = inUpload(resolve(job.workingDir, name))
      if (path !== undefined) tree.remove(path)
    }
  const added = new Map<string, string>()
  for (const { folder, appends = [] } of outputs) {
    const sentBytes = new Map(appends.map((append) => [append.name, append.sentBytes]))
    for (const { name, path: local, from, info } of entriesOf(folder, { ...job, home: '/nowhere', tmp: '/nowhere' })) {
      const path = inUpload(local)
      if (path === undefined || (await isIgnored(path, info?.isDirectory() === true))) continue
      const twin = added.get(path)
      added.set(path, from)
      if (twin === undefined) await tree.add(path, from, sentBytes.get(name))
      else if ((await versionOf(twin)) !== (await versionOf(from)))
        throw new NodeError(
          NodeErrorCode.earlierFailed,
          `this job will not start, because the providers of ${job.job} returned different versions of ${shownName(path)}; see \`swarm job wait ${job.job}\``
        )
    }
  }
}
