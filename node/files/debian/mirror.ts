/** A mirror of Debian's packages, which the owner of this node chose. It is asked for nothing that other people name. */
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

const INDEX = `main/binary-${RELEASE.debianArch}/Packages`
const MAX_RELEASE_BYTES = 2 ** 20
const MAX_INDEX_BYTES = 2 ** 26
const MAX_INDEX_TEXT_BYTES = 2 ** 27
/** What mirrors, buckets and proxies answer for a path that they do not serve. */
const ABSENT = [400, 401, 403, 404, 410]

/** The release itself only changes every few months. Fixes appear in between in these two suites. */
const UPDATES = `${RELEASE.suite}-updates`
const SECURITY = `${RELEASE.suite}-security`
/** Paths in the security archive, which has an address of its own. */
const OF_SECURITY = new RegExp(`^(pool/updates|dists/${SECURITY})/`)

/** Close it after use. */
export class Mirror extends WebClient {
  readonly #address: string
  /** Mirrors have the security archive beside the main one: `/debian` and `/debian-security`. */
  readonly #securityAddress: string

  constructor(address: string, options: Omit<WebOptions, 'chosen'> = {}) {
    const { host, pathname } = new URL(address)
    super(host, { ...options, chosen: host })
    this.#address = address.replace(/\/+$/, '')
    this.#securityAddress = `${this.#address}${pathname === '/' ? '/debian' : ''}-security`
  }

  /** The mirror as a source of the packages in a list. */
  source(list: Manifest): BlobSource {
    return new WebSource(this, list, ({ path }) => this.#urlOf(path))
  }

  /**
   * What the release has, with its updates if the mirror has them.
   * @param dir where the lists are kept
   * @throws PackageError
   */
  async index(dir: string, signal: AbortSignal): Promise<{ index: PackageIndex; hasSecurity: boolean }> {
    const lists: Array<string | undefined> = []
    for (const suite of [RELEASE.suite, UPDATES, SECURITY]) lists.push(await this.#list(suite, dir, signal))
    return { index: new PackageIndex(lists.map((list) => list ?? '')), hasSecurity: lists.at(-1) !== undefined }
  }

  /**
   * A list is fetched if it has changed. For the release that is checked once a day, for updates each time, since their
   * archives drop a package when the next one appears. Undefined for updates that the mirror does not have.
   */
  async #list(suite: string, dir: string, signal: AbortSignal): Promise<string | undefined> {
    const isRelease = suite === RELEASE.suite
    const place = hash('sha256', this.#address).slice(0, 16)
    const file = join(dir, isRelease ? `index-${place}.gz` : `index-${place}-${suite}`)
    const stored = await stat(file).catch(() => undefined)
    const isFresh = isRelease && stored !== undefined && Date.now() - stored.mtimeMs < DAY_MS
    if (!isFresh && !(await this.#refresh(suite, file, signal))) return undefined
    return await unpack(await readFile(file)).catch(async (cause: unknown) => {
      await rm(file, { force: true })
      throw this.#fault(`has a list for ${suite} that cannot be unpacked: ${(cause as Error).message}`, cause)
    })
  }

  /** Returns whether the mirror has the suite. */
  async #refresh(suite: string, file: string, signal: AbortSignal): Promise<boolean> {
    const isOptional = suite !== RELEASE.suite
    const folder = `dists/${suite}`
    const release = (await this.#file(`${folder}/Release`, MAX_RELEASE_BYTES, signal, isOptional)).toString('latin1')
    const [, digests = ''] = /^SHA256:\n((?: .*\n?)+)/m.exec(release) ?? []
    // Node unpacks gzip faster, but Debian has the lists of updates only as xz.
    const [line = ''] = ['gz', 'xz'].flatMap((ending) =>
      digests.split('\n').filter((each) => each.endsWith(` ${INDEX}.${ending}`))
    )
    const [, sha256, name = ''] = /([0-9a-f]{64}) +\d+ +(\S+)$/.exec(line) ?? []
    if (sha256 === undefined) {
      if (isOptional) return false
      throw this.#fault(`has no ${RELEASE.title} for ${RELEASE.debianArch}`)
    }
    const known = await readFile(file).catch(() => undefined)
    if (known !== undefined && hash('sha256', known) === sha256) {
      await utimes(file, new Date(), new Date())
      return true
    }
    // The other name can already have the next list, while a mirror changes.
    const path = release.includes('\nAcquire-By-Hash: yes') ? name.replace(/[^/]+$/, `by-hash/SHA256/${sha256}`) : name
    const bytes = await this.#file(`${folder}/${path}`, MAX_INDEX_BYTES, signal)
    if (hash('sha256', bytes) !== sha256) throw this.#fault('sent a package list that does not match its release file')
    await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    await replaceFile(file, bytes)
    return true
  }

  #urlOf(path: string): string {
    const address = OF_SECURITY.test(path) ? this.#securityAddress : this.#address
    return `${address}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  /** @param isOptional whether it counts as empty if the mirror does not have it */
  async #file(path: string, maxBytes: number, signal: AbortSignal, isOptional = false): Promise<Buffer> {
    try {
      const { status, bytes } = await contentOf(await this.get(this.#urlOf(path), { signal }), maxBytes)
      if (status === 200 || (isOptional && ABSENT.includes(status))) return bytes
      throw new Error(`it returned HTTP ${status} for ${path}`)
    } catch (cause) {
      signal.throwIfAborted()
      throw this.#fault(`cannot be read: ${(cause as Error).message}`, cause)
    }
  }

  #fault(what: string, cause?: unknown): PackageError {
    const text = `the package mirror ${this.name} ${what}. Set SWARM_APT_MIRROR to use another mirror`
    return new PackageError(PackageErrorCode.mirror, text, { cause })
  }
}

/** The text of a list that is packed with gzip or xz. */
async function unpack(packed: Buffer): Promise<string> {
  if (packed[0] === 0x1f)
    return (await promisify(gunzip)(packed, { maxOutputLength: MAX_INDEX_TEXT_BYTES })).toString('latin1')
  // Few nodes ever need it.
  const { XzReadableStream } = (await import('xz-decompress')).default
  const pieces = new XzReadableStream(new Response(new Uint8Array(packed)).body!)
  return Buffer.from(await new ByteReader(pieces).all(MAX_INDEX_TEXT_BYTES)).toString('latin1')
}
