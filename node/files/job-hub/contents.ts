/** Gets the content of a hub file from the job's `--data`, the requester, the cache or the hub. */
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { RecentMap } from '../../core/recent-map.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { fileContentKey } from '../blob/cached-blob.ts'
import type { ByteRange } from '../job-api/range.ts'
import type { HubFile } from '../models/file-list.ts'
import { listFile } from '../models/resolve.ts'
import type { ListedFile } from '../web/web-source.ts'
import type { Catalog, CatalogOptions, NamedSet } from './catalog.ts'
import { HubFailure, refusalCode, retrying } from './failure.ts'
import { checkTraffic, type LargeFiles, type LargeFilesOptions } from './large-files.ts'
import { MAX_SMALL_BYTES, readSmallFile, verifyHubFile } from './snapshot.ts'

/**
 * Smaller files are served from memory and bypass the cache, which a dataset with thousands of images would slow down
 * for everyone.
 */
const MIN_CACHED_BYTES = 4 * 2 ** 20
const MEMORY_BYTES = 32 * 2 ** 20
const MEMORY_WAIT_MS = 3_600_000

export interface WantedFile {
  repository: string
  commit: string
  file: HubFile
}

/** Sends the response. `open` returns a stream of a byte range of the file. */
type Send = (open: (range: ByteRange) => Readable) => Promise<void>
type HubFileContentsOptions = CatalogOptions & Pick<LargeFilesOptions, 'trafficLeftBytes'>

export class HubFileContents {
  readonly #options: HubFileContentsOptions
  readonly #catalog: Catalog
  readonly #largeFiles: LargeFiles
  readonly #memory = new Semaphore(MEMORY_BYTES)
  /** Recently read small files. Parquet readers request several ranges of one file. */
  readonly #recent = new RecentMap<HubFile, Buffer>(2)
  readonly #hashes = new WeakMap<HubFile, Promise<ListedFile>>()

  constructor(options: HubFileContentsOptions, catalog: Catalog, largeFiles: LargeFiles) {
    this.#options = options
    this.#catalog = catalog
    this.#largeFiles = largeFiles
  }

  /** Returns a file's size and ETag. Downloads the file only if the hub lists no size or digest. */
  async describe(wanted: WantedFile): Promise<{ sizeBytes: number; etag: string }> {
    const { sizeBytes, git, sha256: etag = git } = wanted.file
    if (sizeBytes !== undefined && etag !== undefined) return { sizeBytes, etag }
    const inDataset = await this.#findInDatasets(wanted)
    if (inDataset !== undefined) {
      const manifest = await inDataset.set.manifest()
      return {
        sizeBytes: manifest.files[inDataset.index]!.sizeBytes,
        etag: fileContentKey(manifest, inDataset.index) || 'empty'
      }
    }
    const hashed = await this.#withSha256(wanted)
    return { sizeBytes: hashed.sizeBytes, etag: Buffer.from(hashed.sha256).toString('hex') }
  }

  /** Calls `send` once the whole file is verified. */
  async use(wanted: WantedFile, send: Send): Promise<void> {
    const { repository, commit, file } = wanted
    const sendFile = async (path: string): Promise<void> =>
      await send(({ start, end }) => createReadStream(path, { start, end: end - 1 }))
    const inDataset = await this.#findInDatasets(wanted)
    if (inDataset !== undefined) {
      await inDataset.set.whenComplete(inDataset.index)
      return await sendFile(inDataset.set.path(inDataset.index)!)
    }
    const isDataCommit = (await this.#catalog.datasetsFrom(repository)).some((dataset) => dataset.commit === commit)
    const { sizeBytes = Infinity, sha256, git } = file
    const isSmall = sizeBytes <= (isDataCommit || sha256 === undefined ? MAX_SMALL_BYTES : MIN_CACHED_BYTES)
    try {
      if (isSmall && (sha256 ?? git) !== undefined) return await this.#serveSmall(wanted, isDataCommit, send)
      const publicFile = (await this.#catalog.publicSnapshot(repository, commit)).files.find(
        ({ path }) => path === file.path
      )
      if (publicFile === undefined) throw notInDataError(repository)
      await this.#largeFiles.use(repository, commit, await this.#withSha256({ ...wanted, file: publicFile }), sendFile)
    } catch (error) {
      throw isDataCommit && refusalCode(error) !== undefined ? notInDataError(repository) : error
    }
  }

  async #findInDatasets({
    repository,
    commit,
    file
  }: WantedFile): Promise<{ set: NamedSet; index: number } | undefined> {
    for (const dataset of await this.#catalog.datasetsFrom(repository)) {
      const index = (await dataset.set.manifest()).files.findIndex(({ path }) => path === file.path)
      if (dataset.commit === commit && index >= 0) return { set: dataset.set, index }
    }
    return undefined
  }

  async #serveSmall(wanted: WantedFile, isDataCommit: boolean, send: Send): Promise<void> {
    const { repository, commit, file } = wanted
    const { sizeBytes = 0 } = file
    if (!(await this.#memory.acquire(sizeBytes, MEMORY_WAIT_MS, this.#options.signal)))
      throw new Error('other downloads took too long')
    try {
      const read = async (): Promise<Buffer> => verifyHubFile(await this.#readSmall(wanted, isDataCommit), file)
      // A file of `--data` may be private.
      const bytes =
        this.#recent.get(file) ??
        (isDataCommit
          ? await retrying(this.#options, read)
          : (await this.#options.answers.ask(repository, `file ${commit}/${file.path}`, read)).bytes)
      this.#recent.set(file, bytes)
      await send(({ start, end }) => Readable.from(bytes.subarray(start, end)))
    } finally {
      this.#memory.release(sizeBytes)
    }
  }

  async #readSmall({ repository, commit, file }: WantedFile, isDataCommit: boolean): Promise<Buffer> {
    const { askRequester, trafficLeftBytes } = this.#options
    checkTraffic(file.sizeBytes ?? 0, trafficLeftBytes())
    try {
      return await readSmallFile(this.#options.repository(repository), commit, file.path)
    } catch (error) {
      const response =
        isDataCommit && (await askRequester({ ask: 'file', repository, revision: commit, path: file.path }))
      if (typeof response !== 'string') throw error
      return Buffer.from(response, 'base64')
    }
  }

  async #withSha256({ repository, commit, file }: WantedFile): Promise<ListedFile> {
    const read = async (): Promise<Buffer> => {
      if (file.sha256 === undefined) checkTraffic(file.sizeBytes ?? 1, this.#options.trafficLeftBytes())
      const { sizeBytes, sha256 } = await listFile(this.#options.repository(repository), commit, file)
      return Buffer.from(`${sizeBytes} ${Buffer.from(sha256).toString('hex')}`)
    }
    const list = async (): Promise<ListedFile> => {
      const isListed = file.sha256 !== undefined && file.sizeBytes !== undefined
      const bytes = isListed
        ? await read()
        : (await this.#options.answers.ask(repository, `hash ${commit}/${file.path}`, read)).bytes
      const [size, sha256 = ''] = bytes.toString().split(' ')
      return { path: file.path, sizeBytes: Number(size), sha256: new Uint8Array(Buffer.from(sha256, 'hex')) }
    }
    const hashing = this.#hashes.get(file) ?? list()
    this.#hashes.set(file, hashing)
    return await hashing
  }
}

function notInDataError(repository: string): HubFailure {
  return new HubFailure(`\`--data\` does not include this file: add it, or all files with 'hf:${repository}/*'`)
}
