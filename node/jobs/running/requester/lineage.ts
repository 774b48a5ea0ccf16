/**
 * Finds the named datasets that a job uploads or derives from. A dataset can have a rule (`only`) that restricts its
 * providers, and jobs that use it or its derived results inherit that rule. Every submission is checked here.
 */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { isAbsolute } from 'node:path'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { omitUndefined } from '../../../core/given.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import type { DatasetCopy } from '../../../files/data/dataset-copies.ts'
import type { DatasetUse, JobOrigin } from '../../../files/data/dataset-use.ts'
import { realPathOf, skipUnreachable } from '../../../files/data/disk-files.ts'
import type { NamedData } from '../../../files/data/library.ts'
import { Recognizer } from '../../../files/data/recognizer.ts'
import { ResultPlaces } from '../../../files/data/result-places.ts'
import { filesOfImage } from '../../../files/images/own-images.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import { withDatasets } from '../../audit/entry.ts'
import { dataFlows, derivedFrom, downloadsOf } from '../../audit/named-later.ts'
import type { JobSubmission } from '../../job.ts'
import type { NodeParts } from '../parts.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'

/** The inputs that a job sends to its providers. */
export interface SentInputs {
  origin?: JobOrigin | undefined
  /** Datasets that the job is already known to use. */
  datasets?: readonly DatasetUse[] | undefined
  data?: ReadonlyArray<{ root: string; copy?: string | undefined }> | undefined
  /** `name` ends with the image's digest. */
  image?: { root: string; name: string } | undefined
}

/** Maps a dataset's name to the file or job through which the job uses it, or to undefined if that is obvious. */
type DatasetSources = Map<string, string | undefined>
type LineageParts = Pick<
  NodeParts,
  'library' | 'store' | 'files' | 'history' | 'blobs' | 'trail' | 'uploader' | 'datasetCopies'
>
/**
 * Returns the path of the packed working directory. The archive may have to be assembled first, so this is called only
 * if a named dataset exists.
 */
type ArchiveFile = () => Promise<string | undefined>

export class Lineage {
  readonly recognizer: Recognizer
  readonly #parts: LineageParts
  readonly #resultPaths: ResultPlaces

  constructor(parts: LineageParts) {
    this.#parts = parts
    this.recognizer = new Recognizer(parts.library, parts.store.data)
    this.#resultPaths = new ResultPlaces(parts.store.data)
  }

  /**
   * Returns the named datasets that the inputs use, with their current rules.
   * @param archive the packed working directory
   */
  async datasetsOf(sentInputs: SentInputs, archive?: ArchiveFile): Promise<DatasetUse[]> {
    const found = await this.#findDatasetSources(sentInputs, archive, new Set())
    const namedDatasets = this.#parts.library.names()
    return [...found.keys()].toSorted().map((name) => {
      const set = namedDatasets.find((one) => one.name === name)
      const only = (set ?? sentInputs.datasets?.find((one) => one.name === name))?.only
      const isObvious = only === undefined || sentInputs.data?.some(({ root }) => root === set?.path) === true
      return { name, ...omitUndefined({ only, via: isObvious ? undefined : found.get(name) }) }
    })
  }

  /** Rechecks a submitted job against datasets that have been named since. */
  async datasetsOfJob(record: JobRecord): Promise<DatasetUse[]> {
    return await this.datasetsOf(record, this.#archiveOf(record))
  }

  /** Records the paths of a job's results, so that jobs that read them inherit its datasets. */
  async track({ job, output, origin, image, datasets = [] }: JobRecord): Promise<void> {
    const names = datasets.map(({ name }) => name)
    for (const path of origin?.results ?? [])
      await this.#resultPaths.add(await realPathOf(path), { names, writer: job })
    const resultPath = await realPathOf(output)
    // Also record a job without datasets if it overwrites the result of a job that had some.
    if (names.length > 0 || (await this.#resultPaths.get([resultPath])).size > 0)
      await this.#resultPaths.add(resultPath, { jobs: [job], namesOfJobs: names })
    if (names.length > 0) await this.trackImage(image)
  }

  /** Marks the jobs that used a dataset before it was named, and their results. */
  async trackEarlier(set: NamedData): Promise<void> {
    const allFlows = await dataFlows({ ...this.#parts, resultPlaces: this.#resultPaths })
    const containingPaths = await this.recognizer.pathsContaining(
      set,
      new Set(allFlows.flatMap(({ inputs }) => inputs))
    )
    const derivedFlows = await derivedFrom(set, allFlows, containingPaths)
    for (const { job } of derivedFlows)
      await this.#parts.trail.update(job, (entry) => entry && withDatasets(entry, [{ name: set.name }]))
    for (const path of new Set(derivedFlows.flatMap(({ results }) => results)))
      await this.#resultPaths.add(path, { names: [set.name] })
  }

  /**
   * Records the datasets in a locally built image by its digest, since a workload keeps using the image even if the
   * build context changes.
   */
  async trackImage(image: SentInputs['image']): Promise<void> {
    if (image === undefined || !isAbsolute(image.root)) return
    const datasetNames = [...(await this.#findDatasetSources({ image }, undefined, new Set())).keys()]
    if (datasetNames.length > 0) await this.#resultPaths.add(digestIn(image.name), { names: datasetNames })
  }

  /** Records that these paths hold another download of a job's result. */
  async trackCopies({ job, datasets = [] }: JobRecord, paths: readonly string[]): Promise<void> {
    const names = datasets.map(({ name }) => name)
    for (const path of paths) await this.#resultPaths.add(await realPathOf(path), { names, writer: job })
  }

  async #findDatasetSources(
    sentInputs: SentInputs,
    archive: ArchiveFile | undefined,
    seen: Set<JobId>
  ): Promise<DatasetSources> {
    const { origin = {}, datasets = [], image } = sentInputs
    const sources: DatasetSources = new Map(datasets.map(({ name, via }) => [name, via]))
    const upstreamJobs = new Set(origin.jobs)
    if (this.#parts.library.names().length > 0) {
      const paths = await pathsOf(sentInputs)
      const copies: DatasetCopy[] = []
      for (const { copy } of sentInputs.data ?? []) {
        const opened = copy && (await this.#parts.datasetCopies.open(copy))
        if (opened) copies.push(opened)
      }
      const { found, places } = await this.recognizer.recognize({
        paths,
        copies,
        archive: await archive?.(),
        dirs: origin.dirs
      })
      if (image !== undefined) places.set(digestIn(image.name), image.root)
      for (const [resultPath, { names = [], writer, jobs = [], namesOfJobs = [] }] of await this.#resultPaths.get([
        ...places.keys()
      ])) {
        const records = await Promise.all(jobs.map(async (job) => await this.#recordOf(job)))
        for (const name of records.includes(undefined) ? [...names, ...namesOfJobs] : names)
          sources.set(name, places.get(resultPath))
        if (writer !== undefined) upstreamJobs.add(writer)
        for (const job of await this.#writersOf(
          places,
          records.filter((record) => record !== undefined)
        ))
          upstreamJobs.add(job)
      }
      for (const [name, file] of found) sources.set(name, file)
    }
    for (const job of upstreamJobs)
      for (const name of await this.#datasetNamesOf(job, seen))
        if (!sources.has(name)) sources.set(name, `the result of ${job}`)
    return sources
  }

  /**
   * Returns the jobs whose downloaded results are among `places`, the resolved paths of the inputs. A folder belongs to
   * the last job that wrote it.
   */
  async #writersOf(places: ReadonlyMap<string, string>, records: readonly JobRecord[]): Promise<JobId[]> {
    const writers = new Map<string, JobId>()
    for (const record of records)
      for (const path of downloadsOf(record)) writers.set(await realPathOf(path), record.job)
    return [...writers].flatMap(([path, job]) => (places.has(path) ? job : []))
  }

  async #datasetNamesOf(job: JobId, seen: Set<JobId>): Promise<string[]> {
    const record = seen.has(job) ? undefined : await this.#recordOf(job)
    seen.add(job)
    if (record === undefined) return []
    const isCurrent = record.origin?.checkedWith === this.#parts.library.version
    if (isCurrent) return (record.datasets ?? []).map(({ name }) => name)
    return [...(await this.#findDatasetSources(record, this.#archiveOf(record), seen)).keys()]
  }

  async #recordOf(job: JobId): Promise<JobRecord | undefined> {
    const { files, history } = this.#parts
    return files.get(job) ?? (await history.get(job))?.record
  }

  /** A job's own archive is deleted when the job ends, so this falls back to its workload's archive. */
  #archiveOf({ job, archive, origin }: JobRecord): ArchiveFile {
    const { blobs, uploader } = this.#parts
    return async () => {
      await uploader.assemble(job, archive.sha256).catch(unlessMissing)
      return [blobs.path(archive.sha256), origin?.archive ?? ''].find((file) => existsSync(file))
    }
  }
}

/** Merges the origin that a workload has set with the paths in the submission. */
export async function originOf(
  {
    origin: baseOrigin = {},
    source,
    packages,
    repository
  }: Pick<JobSubmission, 'origin' | 'repository' | 'source' | 'packages'>,
  data: NonNullable<SentInputs['data']>
): Promise<JobOrigin> {
  // Resolve symlinks now: their targets may change before a dataset is named.
  const roots = data.map(({ root }) => root).filter(isLocalDataPath)
  const targets = (await Promise.all(roots.map(realPathOf))).filter((path) => !roots.includes(path))
  targets.push(...takeSendLines(packages?.text).sent.flatMap(({ copyOf }) => copyOf ?? []))
  const origin = targets.length === 0 ? baseOrigin : { ...baseOrigin, paths: [...(baseOrigin.paths ?? []), ...targets] }
  if ('archive' in source) return { ...origin, archive: source.archive }
  return { ...origin, dirs: source.dir === '' ? [] : [uploadRoot(source.dir, { repository })] }
}

function digestIn(image: string): string {
  return image.slice(image.lastIndexOf('@') + 1)
}

async function pathsOf({ origin = {}, data = [], image }: SentInputs): Promise<string[]> {
  const listed = origin.inputList && (await readFile(origin.inputList, 'utf8').catch(skipUnreachable))
  return [
    ...data.map(({ root }) => root).filter(isLocalDataPath),
    ...(origin.paths ?? []),
    ...(listed ? (JSON.parse(listed) as string[]) : []),
    ...(image !== undefined && isAbsolute(image.root) ? await filesOfImage(image.root) : [])
  ]
}
