/** The buckets and URLs of this node's own jobs. The S3 client is loaded when the first job needs it. */
import { join } from 'node:path'
import { RecentMap } from '../../core/recent-map.ts'
import { BlobError } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { Holding } from '../blob/source.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { WebClient } from '../web/web-client.ts'
import { asPrefix, checkDataUrl, isBucketUrl, parseBucketUrl, shownUrl } from './address.ts'
import { BucketError, DeniedError, refused, serverFault } from './errors.ts'
import { BucketLogins, type Location } from './logins.ts'
import { PinnedListings } from './pinned-listings.ts'
import type { S3Client } from './s3-client.ts'
import { StoredSet } from './stored-set.ts'
import type { Folders } from './upload-files.ts'
import type { UploadedFiles, UploadOptions } from './upload.ts'

/** Less than a provider waits for this node, so that it learns the reason. */
const SILENT_MS = 15_000
/** A store takes longer to confirm a write. */
const WRITE_SILENT_MS = 60_000
/** For how many timeouts in a row a store may fail during a job. */
const PATIENCE_TIMEOUTS = 4
/** A file without an ETag is read in full. */
const LIST_MS = 6 * 3_600_000
const PROGRESS_MS = 5000
const MAX_SERVERS = 256

export interface BucketsOptions {
  dataDir: string
  /** The node's variables, for proxies and certificates. */
  env?: NodeJS.ProcessEnv
  /** Called with a text for people when a listing takes long. */
  onWait?: (text: string) => void
  silentMs?: number
}

/** Close it after use. All methods reject with `BucketError`. */
export class Buckets {
  readonly logins: BucketLogins
  readonly pinned: PinnedListings
  readonly #options: BucketsOptions
  readonly #silentMs: number
  readonly #servers = new RecentMap<string, WebClient>(MAX_SERVERS)
  readonly #closed = new AbortController()

  constructor(options: BucketsOptions) {
    this.#options = options
    this.#silentMs = options.silentMs ?? SILENT_MS
    this.logins = new BucketLogins(join(options.dataDir, 'bucket-logins.json'))
    this.pinned = new PinnedListings(join(options.dataDir, 'bucket-listings'))
  }

  /** Fixes the server that a URL means now, since a later command can name another. */
  locate(location: Location): Location {
    return isBucketUrl(location.url) ? { ...location, endpoint: this.logins.get(location).endpoint } : location
  }

  /** What is there now. */
  async list(location: Location, caller?: AbortSignal): Promise<Manifest> {
    const { url } = location
    checkDataUrl(url)
    const { listBucket, listFile } = await import('./listing.ts')
    const signal = AbortSignal.any([this.#closed.signal, AbortSignal.timeout(LIST_MS), ...(caller ? [caller] : [])])
    let doing = 'listing it'
    using _ = setInterval(() => this.#options.onWait?.(`for ${shownUrl(url)}: ${doing}`), PROGRESS_MS)
    const onHashed = (bytes: number): void => void (doing = `no usable ETag; hashed ${Math.round(bytes / 1e6)} MB`)
    const login = isBucketUrl(url) ? this.logins.get(location) : undefined
    try {
      if (isBucketUrl(url)) return await listBucket(await this.#client(location), parseBucketUrl(url).key, signal)
      return await listFile(this.#web(new URL(url).host), new URL(url), signal, onHashed)
    } catch (error) {
      if (login !== undefined && error instanceof DeniedError) this.logins.withdraw(login)
      throw naming(url, error)
    }
  }

  /** What this node answers to the members of a job. */
  async holding(location: Location, manifest: Manifest): Promise<Holding> {
    const { url } = location
    const { host } = new URL(manifest.store ?? '')
    const patienceMs = PATIENCE_TIMEOUTS * this.#silentMs
    if (!isBucketUrl(url)) return new StoredSet(manifest, this.#web(host), () => url, patienceMs)
    const client = await this.#client(location)
    // Finds the bucket's region, which signatures include. The reads report a server that is down.
    const key = manifest.name + manifest.files[0]!.path
    await client.send({ method: 'HEAD', key, signal: this.#closed.signal }).catch(() => {})
    const web = this.#web(host, this.logins.get(location).caBundle)
    return new StoredSet(manifest, web, (path) => client.presign(manifest.name + path), patienceMs)
  }

  async checkWritable(location: Location): Promise<void> {
    const { checkWritable } = await import('./upload.ts')
    const prefix = asPrefix(parseBucketUrl(location.url).key)
    await checkWritable(await this.#client(location), prefix, this.#closed.signal).catch((error: unknown) => {
      throw naming(`results cannot be written to ${location.url}`, error)
    })
  }

  /** @param folders their prefixes are below that of the URL */
  async upload(location: Location, folders: Folders, options: UploadOptions): Promise<UploadedFiles> {
    const { uploadFolders } = await import('./upload.ts')
    const top = asPrefix(parseBucketUrl(location.url).key)
    const placed = folders.map(({ folder, prefix }) => ({ folder, prefix: top + prefix }))
    return await uploadFolders(await this.writer(location), placed, options)
  }

  async writer(location: Location): Promise<S3Client> {
    return await this.#client(location, WRITE_SILENT_MS)
  }

  close(): void {
    this.#closed.abort()
    for (const server of this.#servers.values()) server.close()
  }

  async #client(asked: Location, silentMs?: number): Promise<S3Client> {
    const location = this.locate(asked)
    const { caBundle } = this.logins.get(location)
    const { S3Client } = await import('./s3-client.ts')
    const webOf = (host: string): WebClient => this.#web(host, caBundle, silentMs)
    return new S3Client(parseBucketUrl(location.url).bucket, () => this.logins.get(location), webOf)
  }

  #web(host: string, caBundle?: string, silentMs = this.#silentMs): WebClient {
    const { env = {}, dataDir: spoolDir, onWait } = this.#options
    const key = JSON.stringify([host, caBundle, silentMs])
    const web =
      this.#servers.get(key) ??
      new WebClient(host, {
        ...ownWebOptions(env, caBundle),
        chosen: host,
        isRequester: true,
        silentMs,
        spoolDir,
        onWait
      })
    this.#servers.set(key, web)
    return web
  }
}

function naming(url: string, error: unknown): BucketError {
  const { message, code } = error as NodeJS.ErrnoException
  if (error instanceof BucketError) return new BucketError(error.code, `${shownUrl(url)}: ${message}`)
  if (!(error instanceof BlobError)) return serverFault(shownUrl(url), message || String(code))
  const why = message.replace(/^not a manifest: (.*)/s, '$1; rename or move objects, or use a narrower prefix')
  return refused(`${shownUrl(url)} cannot be a dataset: ${why}`)
}
