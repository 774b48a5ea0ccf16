/** Finds the content of a listed file: in the job's `--data`, at its requester, in the cache, or at the hub. */
import { createReadStream } from 'node:fs'
import { Readable } from 'node:stream'
import { RecentMap } from '../../core/recent-map.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { contentOf } from '../blob/cached-blob.ts'
import type { ByteRange } from '../job-api/range.ts'
import type { HubFile } from '../models/file-list.ts'
import { listFile } from '../models/resolve.ts'
import type { ListedFile } from '../web/web-source.ts'
import type { Catalog, CatalogOptions, NamedSet } from './catalog.ts'
import { HubFailure, refusalCode, retrying } from './failure.ts'
import { checkTraffic, type LargeFiles, type LargeFilesOptions } from './large-files.ts'
import { MAX_SMALL_BYTES, readSmallFile, verified } from './snapshot.ts'

/** Smaller files pass through memory: a dataset with thousands of images would slow down the cache for everyone. */
const MIN_CACHED_BYTES = 4 * 2 ** 20
const MEMORY_BYTES = 32 * 2 ** 20
const MEMORY_WAIT_MS = 3_600_000

export interface WantedFile {
  repository: string
  commit: string
  file: HubFile
}

type Send = (open: (range: ByteRange) => Readable) => Promise<void>
type ContentsOptions = CatalogOptions & Pick<LargeFilesOptions, 'trafficLeftBytes'>

export class Contents {
  readonly #options: ContentsOptions
  readonly #catalog: Catalog
  readonly #large: LargeFiles
  readonly #memory = new Semaphore(MEMORY_BYTES)
  /** Parquet readers ask for several ranges of one file. */
  readonly #recent = new RecentMap<HubFile, Buffer>(2)
  readonly #hashes = new WeakMap<HubFile, Promise<ListedFile>>()

  constructor(options: ContentsOptions, catalog: Catalog, large: LargeFiles) {
    this.#options = options
    this.#catalog = catalog
    this.#large = large
  }

  /** Reads the file only if its hub lists no size or digest. */
  async describe(wanted: WantedFile): Promise<{ sizeBytes: number; etag: string }> {
    const { sizeBytes, git, sha256: etag = git } = wanted.file
    if (sizeBytes !== undefined && etag !== undefined) return { sizeBytes, etag }
    const own = await this.#inSet(wanted)
    if (own !== undefined) {
      const manifest = await own.set.manifest()
      return { sizeBytes: manifest.files[own.index]!.sizeBytes, etag: contentOf(manifest, own.index) || 'empty' }
    }
    const hashed = await this.#hashed(wanted)
    return { sizeBytes: hashed.sizeBytes, etag: Buffer.from(hashed.sha256).toString('hex') }
  }

  /** Calls `send` once the whole file is verified. */
  async use(wanted: WantedFile, send: Send): Promise<void> {
    const { repository, commit, file } = wanted
    const sendFile = async (path: string): Promise<void> =>
      await send(({ start, end }) => createReadStream(path, { start, end: end - 1 }))
    const own = await this.#inSet(wanted)
    if (own !== undefined) {
      await own.set.whenComplete(own.index)
      return await sendFile(own.set.path(own.index)!)
    }
    const isNamed = (await this.#catalog.named(repository)).some((named) => named.commit === commit)
    const { sizeBytes = Infinity, sha256, git } = file
    const isSmall = sizeBytes <= (isNamed || sha256 === undefined ? MAX_SMALL_BYTES : MIN_CACHED_BYTES)
    try {
      if (isSmall && (sha256 ?? git) !== undefined) return await this.#useSmall(wanted, isNamed, send)
      const listed = (await this.#catalog.atHub(repository, commit)).files.find(({ path }) => path === file.path)
      if (listed === undefined) throw notIncluded(repository)
      await this.#large.use(repository, commit, await this.#hashed({ ...wanted, file: listed }), sendFile)
    } catch (error) {
      throw isNamed && refusalCode(error) !== undefined ? notIncluded(repository) : error
    }
  }

  async #inSet({ repository, commit, file }: WantedFile): Promise<{ set: NamedSet; index: number } | undefined> {
    for (const named of await this.#catalog.named(repository)) {
      const index = (await named.set.manifest()).files.findIndex(({ path }) => path === file.path)
      if (named.commit === commit && index >= 0) return { set: named.set, index }
    }
    return undefined
  }

  async #useSmall(wanted: WantedFile, isNamed: boolean, send: Send): Promise<void> {
    const { file } = wanted
    const { sizeBytes = 0 } = file
    if (!(await this.#memory.acquire(sizeBytes, MEMORY_WAIT_MS, this.#options.signal)))
      throw new Error('other downloads took too long')
    try {
      const read = async (): Promise<Buffer> => verified(await this.#readSmall(wanted, isNamed), file)
      const bytes = this.#recent.get(file) ?? (await retrying(this.#options, read))
      this.#recent.set(file, bytes)
      await send(({ start, end }) => Readable.from(bytes.subarray(start, end)))
    } finally {
      this.#memory.release(sizeBytes)
    }
  }

  async #readSmall({ repository, commit, file }: WantedFile, isNamed: boolean): Promise<Buffer> {
    const { askRequester, trafficLeftBytes } = this.#options
    checkTraffic(file.sizeBytes ?? 0, trafficLeftBytes())
    try {
      return await readSmallFile(this.#options.repository(repository), commit, file.path)
    } catch (error) {
      const answer = isNamed && (await askRequester({ ask: 'file', repository, revision: commit, path: file.path }))
      if (typeof answer !== 'string') throw error
      return Buffer.from(answer, 'base64')
    }
  }

  async #hashed({ repository, commit, file }: WantedFile): Promise<ListedFile> {
    const read = async (): Promise<ListedFile> => {
      if (file.sha256 === undefined) checkTraffic(file.sizeBytes ?? 1, this.#options.trafficLeftBytes())
      return await listFile(this.#options.repository(repository), commit, file)
    }
    const hashing = this.#hashes.get(file) ?? retrying(this.#options, read)
    this.#hashes.set(file, hashing)
    return await hashing
  }
}

function notIncluded(repository: string): HubFailure {
  return new HubFailure(`\`--data\` does not include this file: add it, or all files with 'hf:${repository}/*'`)
}
