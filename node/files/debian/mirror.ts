/** A mirror of Debian's packages, which the owner of this node chose. It is asked for nothing that other people name. */
import { hash } from 'node:crypto'
import { mkdir, readFile, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import { DAY_MS } from '../../core/text/duration.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource } from '../blob/source.ts'
import { contentOf, WebClient, type WebOptions } from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'
import { PackageError, PackageErrorCode } from './errors.ts'
import { PackageIndex } from './package-index.ts'
import { RELEASE } from './release.ts'

const INDEX = `main/binary-${RELEASE.debianArch}/Packages.gz`
const MAX_RELEASE_BYTES = 2 ** 20
const MAX_INDEX_BYTES = 2 ** 26
const MAX_INDEX_TEXT_BYTES = 2 ** 29

/** Close it after use. */
export class Mirror extends WebClient {
  readonly #address: string

  constructor(address: string, options: Omit<WebOptions, 'chosen'> = {}) {
    const { host } = new URL(address)
    super(host, { ...options, chosen: host })
    this.#address = address.replace(/\/+$/, '')
  }

  /** The mirror as a source of the packages in a list. */
  source(list: Manifest): BlobSource {
    return new WebSource(this, list, ({ path }) => this.#urlOf(path))
  }

  /**
   * What the release has. The list is fetched once a day, if it has changed.
   * @param dir where it is kept
   * @throws PackageError
   */
  async index(dir: string, signal: AbortSignal): Promise<PackageIndex> {
    const place = hash('sha256', this.#address).slice(0, 16)
    const file = join(dir, `index-${place}.gz`)
    const stored = await stat(file).catch(() => undefined)
    const isFresh = stored !== undefined && Date.now() - stored.mtimeMs < DAY_MS
    if (!isFresh) await this.#refresh(dir, file, signal)
    const text = await promisify(gunzip)(await readFile(file), { maxOutputLength: MAX_INDEX_TEXT_BYTES })
    return new PackageIndex(text.toString('latin1'))
  }

  async #refresh(dir: string, file: string, signal: AbortSignal): Promise<void> {
    const folder = `dists/${RELEASE.suite}`
    const release = (await this.#file(`${folder}/Release`, MAX_RELEASE_BYTES, signal)).toString('latin1')
    const [, digests = ''] = /^SHA256:\n((?: .*\n?)+)/m.exec(release) ?? []
    const [sha256 = ''] =
      digests
        .split('\n')
        .find((line) => line.endsWith(` ${INDEX}`))
        ?.match(/[0-9a-f]{64}/) ?? []
    if (sha256 === '') throw this.#fault(`has no ${RELEASE.title} for ${RELEASE.debianArch}`)
    const known = await readFile(file).catch(() => undefined)
    if (known !== undefined && hash('sha256', known) === sha256) return await utimes(file, new Date(), new Date())
    // The other name can already have the next list, while a mirror changes.
    const path = release.includes('\nAcquire-By-Hash: yes')
      ? INDEX.replace(/[^/]+$/, `by-hash/SHA256/${sha256}`)
      : INDEX
    const bytes = await this.#file(`${folder}/${path}`, MAX_INDEX_BYTES, signal)
    if (hash('sha256', bytes) !== sha256) throw this.#fault('sent a package list that does not match its release file')
    await mkdir(dir, { recursive: true, mode: 0o700 })
    await replaceFile(file, bytes)
  }

  #urlOf(path: string): string {
    return `${this.#address}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  async #file(path: string, maxBytes: number, signal: AbortSignal): Promise<Buffer> {
    try {
      const { status, bytes } = await contentOf(await this.get(this.#urlOf(path), { signal }), maxBytes)
      if (status === 200) return bytes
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
