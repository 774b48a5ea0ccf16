/** Reads the small files of one image from its registry, and says in the user's words what went wrong. */
import { hash } from 'node:crypto'
import { editDistance } from '../../core/config/errors.ts'
import { fieldsIn } from '../../core/text/json.ts'
import type { Manifest } from '../blob/manifest.ts'
import { type ListedFile, sealListed } from '../web/web-source.ts'
import { contentOf, STALLED, type WebContent } from '../web/web-client.ts'
import { ImageError, ImageErrorCode } from './errors.ts'
import {
  bad,
  choosePlatform,
  type Descriptor,
  diskBytesOf,
  type ImageConfig,
  type ImageManifest,
  layerPath,
  MANIFEST_TYPES,
  MAX_MANIFEST_BYTES,
  readImageConfig,
  readManifest
} from './image-manifest.ts'
import { type ImageName, imageNameText, pinnedAddress } from './name.ts'
import { type Registry, SMALL_FILE_MS } from './registry.ts'

/** A hint must not keep the user waiting. */
const TAGS_MS = 5000
const TAGS_SHOWN = 3

/** In place of what Node says. */
const REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: 'there is no such host',
  EAI_AGAIN: 'DNS lookup failed; this machine may be offline',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its TLS certificate is not signed by a trusted CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'its TLS certificate is not signed by a trusted CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its TLS certificate is not signed by a trusted CA'
}
/** A server without encryption was asked with it. */
const PLAIN_CODES = ['EPROTO', 'ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']

/** All methods reject with `ImageError`. */
export class ImageReader {
  readonly #registry: Registry
  readonly #asked: ImageName
  readonly #signal: AbortSignal
  readonly #name: string

  constructor(registry: Registry, asked: ImageName, signal: AbortSignal) {
    this.#registry = registry
    this.#asked = asked
    this.#signal = signal
    this.#name = imageNameText(asked)
  }

  /** @param reference a tag or a digest */
  async manifest(reference: string): Promise<{ bytes: Uint8Array; digest: string }> {
    const url = this.#registry.manifestUrl(this.#asked.repository, reference)
    const bytes = await this.#read(url, { accept: MANIFEST_TYPES })
    const digest = `sha256:${hash('sha256', bytes)}`
    if (reference.startsWith('sha256:') && digest !== reference)
      throw this.#fault('sent a manifest that does not match its digest')
    return { bytes, digest }
  }

  async blob({ digest, sizeBytes }: Descriptor): Promise<Uint8Array> {
    if (sizeBytes > MAX_MANIFEST_BYTES) throw bad(this.#name, `has a config of ${sizeBytes} bytes`)
    const url = this.#registry.blobUrl(this.#asked.repository, digest.slice('sha256:'.length))
    const bytes = await this.#read(url, {})
    if (bytes.length !== sizeBytes || `sha256:${hash('sha256', bytes)}` !== digest)
      throw this.#fault('sent a config that does not match its digest')
    return bytes
  }

  async #read(url: string, headers: Record<string, string>): Promise<Uint8Array> {
    const { status, bytes } = await this.#ask(url, headers, this.#signal).catch((cause: unknown) => {
      if (this.#signal.aborted) throw cause
      const { code = '', message } = cause as NodeJS.ErrnoException
      const { name } = this.#registry
      const next = adviceFor(code, name)
      throw new ImageError(
        ImageErrorCode.registry,
        `${name} does not answer for ${this.#name}: ${REASONS[code] ?? message}; ${next}`,
        { cause }
      )
    })
    if (status !== 200) throw await this.#refusal(status)
    return bytes
  }

  async #ask(url: string, headers: Record<string, string>, signal: AbortSignal): Promise<WebContent> {
    return await contentOf(await this.#registry.get(url, { headers, signal }), MAX_MANIFEST_BYTES, SMALL_FILE_MS)
  }

  async #refusal(status: number): Promise<ImageError> {
    const { name, waitsFor } = this.#registry
    const problem = this.#registry.loginProblem(this.#asked.repository)
    const why = problem === undefined ? '' : `. ${problem}`
    const unknown = (what: string): ImageError => new ImageError(ImageErrorCode.unknown, `${this.#name} ${what}`)
    if (status === 404) return unknown(`does not exist: ${await this.#nearTags()}`)
    if ((status === 401 || status === 403) && this.#registry.hasLogin(this.#asked.repository))
      return unknown(
        `does not exist, or your login has expired or has no access to it: check its name, or log in again with \`docker login ${name}\`${why}`
      )
    if (status === 401 || status === 403)
      return unknown(
        `does not exist, or is private: check its name, or log in with \`docker login ${name}\` and run again${why}`
      )
    const wait = waitsFor === undefined ? '' : ` (${waitsFor})`
    if (status === 429)
      return new ImageError(
        ImageErrorCode.registry,
        `${name} has rate-limited image pulls from this machine${wait}: log in with \`docker login ${name}\` to get your own quota, or try again later${why}`
      )
    return this.#fault(`returned HTTP ${status}${wait}: try again later`)
  }

  /** The tags that look most like the one that is not there. */
  async #nearTags(): Promise<string> {
    const { host, repository, tag, digest } = this.#asked
    if (digest !== undefined) return `${host} has no image with this digest; use its tag`
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(TAGS_MS)])
    const listed = await this.#ask(this.#registry.tagsUrl(repository), {}, signal).catch(() => undefined)
    const { tags } = fieldsIn(listed?.bytes ?? '') ?? {}
    const near = (Array.isArray(tags) ? tags : [])
      .filter((each) => typeof each === 'string')
      .map((each) => ({ each, edits: editDistance(tag, each) }))
      .sort((a, b) => a.edits - b.edits)
      .slice(0, TAGS_SHOWN)
      .map(({ each }) => each)
    const [first] = near
    if (first === undefined) return `${host} has no such image; check the name and tag`
    return `similar tags are ${near.join(', ')}; use ${imageNameText({ host, repository, tag: first })}`
  }

  #fault(what: string): ImageError {
    return new ImageError(ImageErrorCode.registry, `${this.#name}: ${this.#registry.name} ${what}`)
  }
}

/** What to do about a server that cannot be reached, by Node's code for the problem. */
function adviceFor(code: string, host: string): string {
  if (code === STALLED) return 'try again later, or save the image with `docker save` and pass the file'
  if (PLAIN_CODES.includes(code))
    return `if it does not support TLS, allow plain HTTP with \`swarm provider set --images on,http://${host}\``
  if (/CERT|VERIFY/.test(code)) return `to trust it, put its certificate into /etc/docker/certs.d/${host}/ca.crt`
  return 'check the name, or save the image with `docker save` and pass the file'
}

/** An image as a registry has it now. */
interface ListedImage {
  /** `sha256:…` of the image's own manifest. */
  digest: string
  list: Manifest
  config: ImageConfig
  diskBytes: number
}

/**
 * Makes the list of an image's files: its config and layers, with their digests. A tag may lead to another image tomorrow,
 * but a job names this list by its digest, so all its members and replicas get the same. Asks as few manifests as possible,
 * since registries count them: one, or two if there are several platforms.
 * @throws ImageError
 */
export async function resolveImage(registry: Registry, asked: ImageName, signal: AbortSignal): Promise<ListedImage> {
  const name = imageNameText(asked)
  const reader = new ImageReader(registry, asked, signal)
  const first = await reader.manifest(asked.digest ?? asked.tag)
  let { digest } = first
  let read = readManifest(first.bytes, name)
  if ('index' in read) {
    const chosen = choosePlatform(read.index, name)
    digest = chosen.digest
    read = readManifest((await reader.manifest(digest)).bytes, name)
  }
  if ('index' in read) throw bad(name, 'has a nested image index')
  const { manifest } = read
  const config = await reader.blob(manifest.config)
  const parsed = readImageConfig(config, name)
  const list = sealListed(filesOf(manifest), name, pinnedAddress(asked, digest))
  return { digest, list, config: parsed, diskBytes: diskBytesOf(manifest.layers) }
}

/** The files of an image in the order in which a list has them. */
function filesOf({ config, layers }: ImageManifest): ListedFile[] {
  const row = (path: string, { digest, sizeBytes }: Descriptor): ListedFile => ({
    path,
    sizeBytes,
    sha256: new Uint8Array(Buffer.from(digest.slice('sha256:'.length), 'hex'))
  })
  return [row('config.json', config), ...layers.map((layer, index) => row(layerPath(index, layer.ending), layer))]
}
