/** A client for the Debian mirror that this node's owner configured. Other nodes cannot choose the server. */
import { hash } from 'node:crypto'
import { mkdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { DAY_MS } from '../../core/text/duration.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { ByteReader } from '../blob/byte-reader.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { contentOf, WebClient, type WebOptions } from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { PackageIndex } from './package-index.ts'
import { RELEASE } from './release.ts'

const INDEX_PATH = `main/binary-${RELEASE.debianArch}/Packages`
const MAX_RELEASE_BYTES = 2 ** 20
const MAX_INDEX_BYTES = 2 ** 26
const MAX_INDEX_TEXT_BYTES = 2 ** 27
/** The statuses that mirrors, buckets and proxies return for a missing path. */
const NOT_FOUND_STATUSES = [400, 401, 403, 404, 410]

/** The main suite changes only every few months. In between, fixes appear in these two suites. */
const UPDATES_SUITE = `${RELEASE.suite}-updates`
const SECURITY_SUITE = `${RELEASE.suite}-security`
/** Matches paths in the security archive, which has its own URL. */
const SECURITY_PATH_PATTERN = new RegExp(`^(pool/updates|dists/${SECURITY_SUITE})/`)

/** Close it after use. */
export class Mirror extends WebClient {
  readonly #address: string
  /** Mirrors host the security archive next to the main one: `/debian` and `/debian-security`. */
  readonly #securityAddress: string

  constructor(address: string, options: Omit<WebOptions, 'chosen'> = {}) {
    const { host, pathname } = new URL(address)
    super(host, { ...options, chosen: host })
    this.#address = address.replace(/\/+$/, '')
    this.#securityAddress = `${this.#address}${pathname === '/' ? '/debian' : ''}-security`
  }

  /** The mirror as a source for the packages in a manifest. */
  source(manifest: Manifest): BlobSource {
    return new WebSource(this, manifest, ({ path }) => this.#urlOf(path))
  }

  /**
   * Loads the release's package index, including updates if the mirror has them.
   * @param dir the cache directory for the indexes
   * @throws PackageError
   */
  async index(dir: string, signal: AbortSignal): Promise<{ index: PackageIndex; hasSecurity: boolean }> {
    const indexTexts: Array<string | undefined> = []
    for (const suite of [RELEASE.suite, UPDATES_SUITE, SECURITY_SUITE])
      indexTexts.push(await this.#loadIndex(suite, dir, signal))
    return {
      index: new PackageIndex(indexTexts.map((list) => list ?? '')),
      hasSecurity: indexTexts.at(-1) !== undefined
    }
  }

  /**
   * Returns a suite's index, downloading it if it has changed. The main suite is checked once a day. Update suites are
   * checked every time, since they drop a package when its next version appears. Returns undefined for an update suite
   * that the mirror lacks.
   */
  async #loadIndex(suite: string, dir: string, signal: AbortSignal): Promise<string | undefined> {
    const isMainSuite = suite === RELEASE.suite
    const mirrorId = hash('sha256', this.#address).slice(0, 16)
    const file = join(dir, isMainSuite ? `index-${mirrorId}.gz` : `index-${mirrorId}-${suite}`)
    const stored = await stat(file).catch(() => undefined)
    const isFresh = isMainSuite && stored !== undefined && Date.now() - stored.mtimeMs < DAY_MS
    if (!isFresh && !(await this.#refresh(suite, file, signal))) return undefined
    return await unpack(await readFile(file)).catch(async (cause: unknown) => {
      await rm(file, { force: true })
      throw this.#mirrorError(`has a list for ${suite} that cannot be unpacked: ${(cause as Error).message}`, cause)
    })
  }

  /** Updates the cached index. Returns whether the mirror has the suite. */
  async #refresh(suite: string, file: string, signal: AbortSignal): Promise<boolean> {
    const isOptional = suite !== RELEASE.suite
    const folder = `dists/${suite}`
    const release = (await this.#download(`${folder}/Release`, MAX_RELEASE_BYTES, signal, isOptional)).toString(
      'latin1'
    )
    const [, digests = ''] = /^SHA256:\n((?: .*\n?)+)/m.exec(release) ?? []
    // Prefer gzip, which Node decompresses faster. Debian publishes the update indexes only as xz.
    const [line = ''] = ['gz', 'xz'].flatMap((extension) =>
      digests.split('\n').filter((each) => each.endsWith(` ${INDEX_PATH}.${extension}`))
    )
    const [, sha256, name = ''] = /([0-9a-f]{64}) +\d+ +(\S+)$/.exec(line) ?? []
    if (sha256 === undefined) {
      if (isOptional) return false
      throw this.#mirrorError(`has no ${RELEASE.title} for ${RELEASE.debianArch}`)
    }
    const cachedIndex = await readFile(file).catch(() => undefined)
    if (cachedIndex !== undefined && hash('sha256', cachedIndex) === sha256) {
      await utimes(file, new Date(), new Date())
      return true
    }
    // Prefer the by-hash path: while a mirror is syncing, the plain path may already have the next index.
    const path = release.includes('\nAcquire-By-Hash: yes') ? name.replace(/[^/]+$/, `by-hash/SHA256/${sha256}`) : name
    const bytes = await this.#download(`${folder}/${path}`, MAX_INDEX_BYTES, signal)
    if (hash('sha256', bytes) !== sha256)
      throw this.#mirrorError('sent a package list that does not match its release file')
    await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    await replaceFile(file, bytes)
    return true
  }

  #urlOf(path: string): string {
    const address = SECURITY_PATH_PATTERN.test(path) ? this.#securityAddress : this.#address
    return `${address}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  /** @param isOptional whether to treat a missing file as empty */
  async #download(path: string, maxBytes: number, signal: AbortSignal, isOptional = false): Promise<Buffer> {
    try {
      const { status, bytes } = await contentOf(await this.get(this.#urlOf(path), { signal }), maxBytes)
      if (status === 200 || (isOptional && NOT_FOUND_STATUSES.includes(status))) return bytes
      throw new Error(`it returned HTTP ${status} for ${path}`)
    } catch (cause) {
      signal.throwIfAborted()
      throw this.#mirrorError(`cannot be read: ${(cause as Error).message}`, cause)
    }
  }

  #mirrorError(problem: string, cause?: unknown): PackageError {
    const text = `the package mirror ${this.name} ${problem}. Set SWARM_APT_MIRROR to use another mirror`
    return new PackageError(PackageErrorCode.mirror, text, { cause })
  }
}

/** Decompresses a gzip or xz index. */
async function unpack(packed: Buffer): Promise<string> {
  if (packed[0] === 0x1f)
    return (await promisify(gunzip)(packed, { maxOutputLength: MAX_INDEX_TEXT_BYTES })).toString('latin1')
  // Imported lazily, because few nodes need it.
  const { XzReadableStream } = (await import('xz-decompress')).default
  const decompressed = new XzReadableStream(new Response(new Uint8Array(packed)).body!)
  return Buffer.from(await new ByteReader(decompressed).all(MAX_INDEX_TEXT_BYTES)).toString('latin1')
}
