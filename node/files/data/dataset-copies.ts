/**
 * Copies of small datasets, so that a later edit stops no work. Each lies in a directory of its workload or job, and is
 * deleted with it. Without a copy, a dataset is read in place, and a changed file is an error.
 *
 * A copy is one file, named by its digest: a `Header` as a line of JSON, then the content of all files. Stored paths
 * are relative to the data directory, since a backup may be restored elsewhere.
 */
import { existsSync } from 'node:fs'
import { link, readdir, readFile, rm } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { diskSpace, isDiskFull } from '../../core/disk/disk-space.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { linkOrCopy } from '../../core/disk/hard-link.ts'
import { unlessMissing } from '../../core/disk/missing.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { syncToDisk, syncTree } from '../../core/disk/sync.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { BlobError } from '../blob/errors.ts'
import { sha256 } from '../blob/file-io.ts'
import { decodeBlobManifest } from '../blob/manifest.ts'
import { realPathOf } from './disk-files.ts'
import { InPlaceSet } from './in-place.ts'

export const MAX_COPY_BYTES: number = 32 * 2 ** 20
export const MAX_COPY_FILES = 1000
/** A copy must not take the space that the journal needs. */
const MIN_FREE_MIB = 256

interface Header {
  digest: string
  /** In base64. */
  manifest: string
  /** The real path of each file at the time of copying, by which the rules of datasets apply to the copy. */
  originals: string[]
}

export interface DatasetCopy extends Pick<Header, 'originals'> {
  set: InPlaceSet
}

export class DatasetCopies {
  readonly #dataDir: string
  readonly #jobsDir: string
  /** The latest file of each content, so that many queued jobs share one copy. */
  readonly #latest = new RecentMap<string, string>(100)

  constructor(dataDir: string) {
    this.#dataDir = dataDir
    this.#jobsDir = join(dataDir, 'job-datasets')
  }

  /** Returns the path of the new copy. Undefined if the dataset is large or is being edited, or the disk is full. */
  async add(set: InPlaceSet, dir: string): Promise<string | undefined> {
    if (set.sealed.sizeBytes > MAX_COPY_BYTES || set.files.length > MAX_COPY_FILES) return undefined
    const { digest, bytes, chunks } = set.sealed
    const { freeMib, totalMib } = await diskSpace(this.#dataDir)
    if (totalMib > 0 && freeMib < MIN_FREE_MIB) return undefined
    try {
      const originals = await Promise.all(set.files.map(async ({ file }) => await realPathOf(file)))
      const header: Header = { digest, manifest: Buffer.from(bytes).toString('base64'), originals }
      const parts: Uint8Array[] = [Buffer.from(`${JSON.stringify(header)}\n`)]
      for (const { index } of chunks) parts.push((await set.read(index))!)
      const content = Buffer.concat(parts)
      const file = join(dir, await sha256(content))
      await makeFolder(dir, 0o700)
      await this.#write(file, content)
      return relative(this.#dataDir, file)
    } catch (error) {
      if (isDiskFull(error) || error instanceof BlobError) return undefined
      throw error
    }
  }

  async #write(file: string, content: Buffer): Promise<void> {
    const twin = this.#latest.get(basename(file))
    const write = async (): Promise<void> => await replaceFile(file, content)
    if (twin === undefined) await write()
    else await link(twin, file).then(async () => await syncToDisk(dirname(file)), write)
    this.#latest.set(basename(file), file)
  }

  /** Undefined if the copy is gone or damaged. */
  async open(copy: string | undefined): Promise<DatasetCopy | undefined> {
    if (copy === undefined) return undefined
    const file = join(this.#dataDir, copy)
    const content = await readFile(file).catch(unlessMissing)
    if (content === undefined || (await sha256(content)) !== basename(file)) return undefined
    let end = content.indexOf('\n') + 1
    const { digest, manifest, originals } = JSON.parse(content.toString('utf8', 0, end)) as Header
    const sealed = decodeBlobManifest(Buffer.from(manifest, 'base64'), digest)
    const files = sealed.files.map(({ sizeBytes }) => {
      end += sizeBytes
      return { file, start: end - sizeBytes }
    })
    return { set: new InPlaceSet(file, sealed, files), originals }
  }

  /** Gives a job its own link to a workload's copy, which an update of that workload may delete. */
  async link(copy: string, job: JobId): Promise<string> {
    const dir = this.dirOf(job)
    const file = join(dir, basename(copy))
    if (!existsSync(file)) {
      await makeFolder(dir, 0o700)
      await linkOrCopy(join(this.#dataDir, copy), file).catch(unlessMissing)
      await syncTree(dir)
    }
    return relative(this.#dataDir, file)
  }

  dirOf(job: JobId): string {
    return join(this.#jobsDir, job)
  }

  /** The jobs that have copies. */
  async jobs(): Promise<JobId[]> {
    return await readdir(this.#jobsDir).catch(() => [])
  }

  async remove(job: JobId): Promise<void> {
    await rm(this.dirOf(job), { recursive: true, force: true })
  }
}
