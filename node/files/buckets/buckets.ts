/** Access to buckets and URLs for the jobs that this node submits. The S3 client is loaded lazily. */
import { join } from 'node:path'
import { RecentMap } from '../../core/recent-map.ts'
import { BlobError } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { ServedBlob } from '../blob/source.ts'
import { ownWebOptions } from '../web/own-options.ts'
import { WebClient } from '../web/web-client.ts'
import { asPrefix, checkDataUrl, isBucketUrl, parseBucketUrl, redactedUrl } from './address.ts'
import { BucketError, DeniedError, refused, bucketServerError } from './errors.ts'
import { BucketLogins, type Location } from './logins.ts'
import { PinnedListings } from './pinned-listings.ts'
import type { S3Client } from './s3-client.ts'
import { BucketDataset } from './stored-set.ts'
import type { Folders } from './upload-files.ts'
import type { UploadedFiles, UploadOptions } from './upload.ts'

/** Shorter than a provider's timeout for this node, so that the provider receives the actual error. */
const IDLE_TIMEOUT_MS = 15_000
/** Longer, because an object store takes a while to confirm a write. */
const WRITE_IDLE_TIMEOUT_MS = 60_000
/** How long an object store may keep failing during a job, as a multiple of the idle timeout. */
const MAX_OUTAGE_TIMEOUTS = 4
/** Long, because a file without an ETag must be read in full. */
const LIST_TIMEOUT_MS = 6 * 3_600_000
const PROGRESS_MS = 5000
const MAX_SERVERS = 256

export interface BucketsOptions {
  dataDir: string
  /** The node's environment, for proxy and certificate settings. */
  env?: NodeJS.ProcessEnv
  /** Called with a progress message for the user when a listing takes long. */
  onWait?: (text: string) => void
  /** The idle timeout for reads. */
  silentMs?: number
}

/** Close it after use. All methods reject with `BucketError`. */
export class Buckets {
  readonly logins: BucketLogins
  /** The saved listings that later jobs of a workload reuse. */
  readonly pinned: PinnedListings
  readonly #options: BucketsOptions
  readonly #idleTimeoutMs: number
  readonly #webClients = new RecentMap<string, WebClient>(MAX_SERVERS)
  readonly #closed = new AbortController()

  constructor(options: BucketsOptions) {
    this.#options = options
    this.#idleTimeoutMs = options.silentMs ?? IDLE_TIMEOUT_MS
    this.logins = new BucketLogins(join(options.dataDir, 'bucket-logins.json'))
    this.pinned = new PinnedListings(join(options.dataDir, 'bucket-listings'))
  }

  /** Pins the endpoint that a URL currently resolves to, since a later command may set a different one. */
  locate(location: Location): Location {
    return isBucketUrl(location.url) ? { ...location, endpoint: this.logins.get(location).endpoint } : location
  }

  /** Lists the current contents of a URL as a manifest. */
  async list(location: Location, callerSignal?: AbortSignal): Promise<Manifest> {
    const { url } = location
    checkDataUrl(url)
    const { listBucket, listFile } = await import('./listing.ts')
    const signal = AbortSignal.any([
      this.#closed.signal,
      AbortSignal.timeout(LIST_TIMEOUT_MS),
      ...(callerSignal ? [callerSignal] : [])
    ])
    let activity = 'listing it'
    using _ = setInterval(() => this.#options.onWait?.(`for ${redactedUrl(url)}: ${activity}`), PROGRESS_MS)
    const onHashed = (bytes: number): void => void (activity = `no usable ETag; hashed ${Math.round(bytes / 1e6)} MB`)
    const login = isBucketUrl(url) ? this.logins.get(location) : undefined
    try {
      if (isBucketUrl(url)) return await listBucket(await this.#client(location), parseBucketUrl(url).key, signal)
      return await listFile(this.#webClient(new URL(url).host), new URL(url), signal, onHashed)
    } catch (error) {
      if (login !== undefined && error instanceof DeniedError) this.logins.revert(login)
      throw errorWithUrl(url, error)
    }
  }

  /**
   * Creates the `ServedBlob` through which this node serves the dataset to a job's members: as download URLs, or as
   * proxied bytes.
   */
  async holding(location: Location, manifest: Manifest): Promise<ServedBlob> {
    const { url } = location
    const { host } = new URL(manifest.store ?? '')
    const maxOutageMs = MAX_OUTAGE_TIMEOUTS * this.#idleTimeoutMs
    if (!isBucketUrl(url)) return new BucketDataset(manifest, this.#webClient(host), () => url, maxOutageMs)
    const client = await this.#client(location)
    // Discover the bucket's region, which signatures include. Errors are ignored, since later reads report them.
    const key = manifest.name + manifest.files[0]!.path
    await client.send({ method: 'HEAD', key, signal: this.#closed.signal }).catch(() => {})
    const web = this.#webClient(host, this.logins.get(location).caBundle)
    return new BucketDataset(manifest, web, (path) => client.presign(manifest.name + path), maxOutageMs)
  }

  async checkWritable(location: Location): Promise<void> {
    const { checkWritable } = await import('./upload.ts')
    const prefix = asPrefix(parseBucketUrl(location.url).key)
    await checkWritable(await this.#client(location), prefix, this.#closed.signal).catch((error: unknown) => {
      throw errorWithUrl(`results cannot be written to ${location.url}`, error)
    })
  }

  /** @param folders each folder's prefix is appended to the URL's prefix */
  async upload(location: Location, folders: Folders, options: UploadOptions): Promise<UploadedFiles> {
    const { uploadFolders } = await import('./upload.ts')
    const rootPrefix = asPrefix(parseBucketUrl(location.url).key)
    const prefixedFolders = folders.map(({ folder, prefix }) => ({ folder, prefix: rootPrefix + prefix }))
    return await uploadFolders(await this.writer(location), prefixedFolders, options)
  }

  async writer(location: Location): Promise<S3Client> {
    return await this.#client(location, WRITE_IDLE_TIMEOUT_MS)
  }

  close(): void {
    this.#closed.abort()
    for (const webClient of this.#webClients.values()) webClient.close()
  }

  async #client(requested: Location, silentMs?: number): Promise<S3Client> {
    const location = this.locate(requested)
    const { caBundle } = this.logins.get(location)
    const { S3Client } = await import('./s3-client.ts')
    const webOf = (host: string): WebClient => this.#webClient(host, caBundle, silentMs)
    return new S3Client(parseBucketUrl(location.url).bucket, () => this.logins.get(location), webOf)
  }

  #webClient(host: string, caBundle?: string, silentMs = this.#idleTimeoutMs): WebClient {
    const { env = {}, dataDir: spoolDir, onWait } = this.#options
    const key = JSON.stringify([host, caBundle, silentMs])
    const web =
      this.#webClients.get(key) ??
      new WebClient(host, {
        ...ownWebOptions(env, caBundle),
        chosen: host,
        isRequester: true,
        silentMs,
        spoolDir,
        onWait
      })
    this.#webClients.set(key, web)
    return web
  }
}

function errorWithUrl(url: string, error: unknown): BucketError {
  const { message, code } = error as NodeJS.ErrnoException
  if (error instanceof BucketError) return new BucketError(error.code, `${redactedUrl(url)}: ${message}`)
  if (!(error instanceof BlobError)) return bucketServerError(redactedUrl(url), message || String(code))
  const reason = message.replace(/^not a manifest: (.*)/s, '$1; rename or move objects, or use a narrower prefix')
  return refused(`${redactedUrl(url)} cannot be a dataset: ${reason}`)
}
