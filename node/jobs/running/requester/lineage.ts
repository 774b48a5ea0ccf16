/** Finds the named datasets that a job uploads or derives from. Every submission is checked here. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { isAbsolute, join } from 'node:path'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { given } from '../../../core/given.ts'
import { isPlace } from '../../../files/data/address.ts'
import type { DatasetUse, JobOrigin } from '../../../files/data/dataset-use.ts'
import { realPathOf, skipUnreachable } from '../../../files/data/disk-files.ts'
import type { NamedData } from '../../../files/data/library.ts'
import { Recognizer } from '../../../files/data/recognizer.ts'
import { ResultPlaces } from '../../../files/data/result-places.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import { withDatasets } from '../../audit/entry.ts'
import { dataFlows, derivedFrom, downloadsOf } from '../../audit/named-later.ts'
import type { JobSubmission } from '../../job.ts'
import type { NodeParts } from '../parts.ts'

/** The inputs that a job sends to its providers. */
export interface Carried {
  origin?: JobOrigin | undefined
  /** Datasets that are known already. */
  datasets?: readonly DatasetUse[] | undefined
  data?: ReadonlyArray<{ root: string }> | undefined
  /** `name` ends with the image's digest. */
  image?: { root: string; name: string } | undefined
}

/** Dataset names, each with a file or job that brings the dataset in, if that is not obvious. */
type Found = Map<string, string | undefined>
type LineageParts = Pick<NodeParts, 'library' | 'store' | 'files' | 'history' | 'blobs' | 'trail' | 'uploader'>
/** The file of a packed working directory. It may have to be assembled, so it is asked for only if a dataset has a name. */
type ArchiveFile = () => Promise<string | undefined>

export class Lineage {
  readonly recognizer: Recognizer
  readonly #parts: LineageParts
  readonly #places: ResultPlaces

  constructor(parts: LineageParts) {
    this.#parts = parts
    this.recognizer = new Recognizer(parts.library, parts.store.data)
    this.#places = new ResultPlaces(parts.store.data)
  }

  /** The datasets with their current rules. @param archive the packed working directory */
  async datasetsOf(carried: Carried, archive?: ArchiveFile): Promise<DatasetUse[]> {
    const found = await this.#find(carried, archive, new Set())
    const named = this.#parts.library.names()
    return [...found.keys()].toSorted().map((name) => {
      const set = named.find((one) => one.name === name)
      const only = (set ?? carried.datasets?.find((one) => one.name === name))?.only
      const isObvious = only === undefined || carried.data?.some(({ root }) => root === set?.path) === true
      return { name, ...given({ only, via: isObvious ? undefined : found.get(name) }) }
    })
  }

  /** Rechecks a submitted job against datasets that have been named since. */
  async datasetsOfJob(record: JobRecord): Promise<DatasetUse[]> {
    return await this.datasetsOf(record, this.#archiveOf(record))
  }

  /** Records the paths of a job's results, so that jobs that read them inherit its datasets. */
  async track({ job, output, origin, image, datasets = [] }: JobRecord): Promise<void> {
    const names = datasets.map(({ name }) => name)
    for (const path of origin?.results ?? []) await this.#places.add(await realPathOf(path), { names, writer: job })
    const place = await realPathOf(output)
    // A job without datasets matters if it replaces the result of one that had some.
    if (names.length > 0 || (await this.#places.get([place])).size > 0)
      await this.#places.add(place, { jobs: [job], namesOfJobs: names })
    if (names.length > 0) await this.trackImage(image)
  }

  /** Marks the jobs that had a dataset before it was named, and their results. */
  async trackEarlier(set: NamedData): Promise<void> {
    const all = await dataFlows({ ...this.#parts, resultPlaces: this.#places })
    const holders = await this.recognizer.holdersOf(set, new Set(all.flatMap(({ inputs }) => inputs)))
    const flows = await derivedFrom(set, all, holders)
    for (const { job } of flows)
      await this.#parts.trail.update(job, (entry) => entry && withDatasets(entry, [{ name: set.name }]))
    for (const path of new Set(flows.flatMap(({ results }) => results)))
      await this.#places.add(path, { names: [set.name] })
  }

  /** A workload keeps the image that it has built, whatever becomes of the build context. */
  async trackImage(image: Carried['image']): Promise<void> {
    if (image === undefined || !isAbsolute(image.root)) return
    const built = [...(await this.#find({ image }, undefined, new Set())).keys()]
    if (built.length > 0) await this.#places.add(digestIn(image.name), { names: built })
  }

  /** Stores that these paths are another download of a job's result. */
  async trackCopies({ job, datasets = [] }: JobRecord, paths: readonly string[]): Promise<void> {
    const names = datasets.map(({ name }) => name)
    for (const path of paths) await this.#places.add(await realPathOf(path), { names, writer: job })
  }

  async #find(carried: Carried, archive: ArchiveFile | undefined, seen: Set<JobId>): Promise<Found> {
    const { origin = {}, datasets = [], image } = carried
    const known: Found = new Map(datasets.map(({ name, via }) => [name, via]))
    const earlier = new Set(origin.jobs)
    if (this.#parts.library.names().length > 0) {
      const paths = await pathsOf(carried)
      const { found, places } = await this.recognizer.recognize({
        paths,
        archive: await archive?.(),
        dirs: origin.dirs
      })
      if (image !== undefined) places.set(digestIn(image.name), image.root)
      for (const [place, { names = [], writer, jobs = [], namesOfJobs = [] }] of await this.#places.get([
        ...places.keys()
      ])) {
        const records = await Promise.all(jobs.map(async (job) => await this.#recordOf(job)))
        for (const name of records.includes(undefined) ? [...names, ...namesOfJobs] : names)
          known.set(name, places.get(place))
        if (writer !== undefined) earlier.add(writer)
        for (const job of await this.#writersOf(
          places,
          records.filter((record) => record !== undefined)
        ))
          earlier.add(job)
      }
      for (const [name, file] of found) known.set(name, file)
    }
    for (const job of earlier)
      for (const name of await this.#namesOf(job, seen)) if (!known.has(name)) known.set(name, `the result of ${job}`)
    return known
  }

  /**
   * The datasets of the jobs whose downloaded results are among `places`. A folder belongs to the last job that wrote
   * it.
   */
  async #writersOf(places: ReadonlyMap<string, string>, records: readonly JobRecord[]): Promise<JobId[]> {
    const writers = new Map<string, JobId>()
    for (const record of records)
      for (const path of downloadsOf(record)) writers.set(await realPathOf(path), record.job)
    return [...writers].flatMap(([path, job]) => (places.has(path) ? job : []))
  }

  async #namesOf(job: JobId, seen: Set<JobId>): Promise<string[]> {
    const record = seen.has(job) ? undefined : await this.#recordOf(job)
    seen.add(job)
    if (record === undefined) return []
    const isCurrent = record.origin?.checkedWith === this.#parts.library.version
    if (isCurrent) return (record.datasets ?? []).map(({ name }) => name)
    return [...(await this.#find(record, this.#archiveOf(record), seen)).keys()]
  }

  async #recordOf(job: JobId): Promise<JobRecord | undefined> {
    const { files, history } = this.#parts
    return files.get(job) ?? (await history.get(job))?.record
  }

  /** A job's own archive is deleted after its end. That of its workload stays. */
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
  { origin: known = {}, source, packages }: Pick<JobSubmission, 'origin' | 'source' | 'packages'>,
  data: NonNullable<Carried['data']>
): Promise<JobOrigin> {
  // Resolve symlinks now: their targets may change before a dataset is named.
  const roots = data.map(({ root }) => root).filter(isPlace)
  const targets = (await Promise.all(roots.map(realPathOf))).filter((path) => !roots.includes(path))
  targets.push(...takeSendLines(packages?.text).sent.flatMap(({ copyOf }) => copyOf ?? []))
  const origin = targets.length === 0 ? known : { ...known, paths: [...(known.paths ?? []), ...targets] }
  if ('archive' in source) return { ...origin, archive: source.archive }
  return { ...origin, dirs: source.dir === '' ? [] : [source.dir] }
}

function digestIn(image: string): string {
  return image.slice(image.lastIndexOf('@') + 1)
}

async function pathsOf({ origin = {}, data = [], image }: Carried): Promise<string[]> {
  const listed = origin.inputList && (await readFile(origin.inputList, 'utf8').catch(skipUnreachable))
  return [
    ...data.map(({ root }) => root).filter(isPlace),
    ...(origin.paths ?? []),
    ...(listed ? (JSON.parse(listed) as string[]) : []),
    ...(image !== undefined && isAbsolute(image.root) ? await filesOfImage(image.root) : [])
  ]
}

/** The whole build context counts, since only the builder knows what ends up in the image. */
async function filesOfImage(path: string): Promise<string[]> {
  const { isBuilt } = await import('../../../files/images/file/build.ts')
  if (!(await isBuilt(path))) return [path]
  const { readContext } = await import('../../../files/images/file/build-context.ts')
  return (await readContext(path)).entries.flatMap((entry) => (entry.type === 'file' ? join(path, entry.path) : []))
}
