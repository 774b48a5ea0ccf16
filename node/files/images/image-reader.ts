/** Reads an image's manifest and config from its registry, and turns failures into user-friendly errors. */
import { hash } from 'node:crypto'
import { distance } from 'fastest-levenshtein'
import { tryParseJsonObject } from '../../core/text/json.ts'
import type { Manifest } from '../blob/manifest.ts'
import { type ListedFile, manifestForListedFiles } from '../web/web-source.ts'
import { contentOf, STALLED, type WebContent } from '../web/web-client.ts'
import { ImageError, ImageErrorCode } from './errors.ts'
import {
  unsupportedImageError,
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
import { type Registry, SMALL_FILE_TIMEOUT_MS } from './registry.ts'

/** The timeout for listing tags. It is short, because they are only needed for a hint. */
const TAGS_TIMEOUT_MS = 5000
const TAGS_SHOWN = 3

/** Readable replacements for Node's error messages, keyed by error code. */
const REASON_BY_CODE: Readonly<Record<string, string>> = {
  ENOTFOUND: 'there is no such host',
  EAI_AGAIN: 'DNS lookup failed; this machine may be offline',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its TLS certificate is not signed by a trusted CA',
  SELF_SIGNED_CERT_IN_CHAIN: 'its TLS certificate is not signed by a trusted CA',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: 'its TLS certificate is not signed by a trusted CA'
}
/** Errors from using TLS with a plain HTTP server. */
const NO_TLS_CODES = ['EPROTO', 'ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']

/** All methods reject with `ImageError`. */
export class ImageReader {
  readonly #registry: Registry
  readonly #image: ImageName
  readonly #signal: AbortSignal
  readonly #name: string

  constructor(registry: Registry, image: ImageName, signal: AbortSignal) {
    this.#registry = registry
    this.#image = image
    this.#signal = signal
    this.#name = imageNameText(image)
  }

  /** @param reference a tag or a digest */
  async manifest(reference: string): Promise<{ bytes: Uint8Array; digest: string }> {
    const url = this.#registry.manifestUrl(this.#image.repository, reference)
    const bytes = await this.#read(url, { accept: MANIFEST_TYPES })
    const digest = `sha256:${hash('sha256', bytes)}`
    if (reference.startsWith('sha256:') && digest !== reference)
      throw this.#registryError('sent a manifest that does not match its digest')
    return { bytes, digest }
  }

  async blob({ digest, sizeBytes }: Descriptor): Promise<Uint8Array> {
    if (sizeBytes > MAX_MANIFEST_BYTES) throw unsupportedImageError(this.#name, `has a config of ${sizeBytes} bytes`)
    const url = this.#registry.blobUrl(this.#image.repository, digest.slice('sha256:'.length))
    const bytes = await this.#read(url, {})
    if (bytes.length !== sizeBytes || `sha256:${hash('sha256', bytes)}` !== digest)
      throw this.#registryError('sent a config that does not match its digest')
    return bytes
  }

  async #read(url: string, headers: Record<string, string>): Promise<Uint8Array> {
    const { status, bytes } = await this.#request(url, headers, this.#signal).catch((cause: unknown) => {
      if (this.#signal.aborted) throw cause
      const { code = '', message } = cause as NodeJS.ErrnoException
      const { name } = this.#registry
      const advice = adviceFor(code, name)
      throw new ImageError(
        ImageErrorCode.registry,
        `${name} does not answer for ${this.#name}: ${REASON_BY_CODE[code] ?? message}; ${advice}`,
        { cause }
      )
    })
    if (status !== 200) throw await this.#errorForStatus(status)
    return bytes
  }

  async #request(url: string, headers: Record<string, string>, signal: AbortSignal): Promise<WebContent> {
    return await contentOf(
      await this.#registry.get(url, { headers, signal }),
      MAX_MANIFEST_BYTES,
      SMALL_FILE_TIMEOUT_MS
    )
  }

  async #errorForStatus(status: number): Promise<ImageError> {
    const { name, waitsFor } = this.#registry
    const problem = this.#registry.loginProblem(this.#image.repository)
    const loginNote = problem === undefined ? '' : `. ${problem}`
    const unknownImageError = (detail: string): ImageError =>
      new ImageError(ImageErrorCode.unknown, `${this.#name} ${detail}`)
    if (status === 404) return unknownImageError(`does not exist: ${await this.#similarTagsHint()}`)
    if ((status === 401 || status === 403) && this.#registry.hasLogin(this.#image.repository))
      return unknownImageError(
        `does not exist, or your login has expired or has no access to it: check its name, or log in again with \`docker login ${name}\`${loginNote}`
      )
    if (status === 401 || status === 403)
      return unknownImageError(
        `does not exist, or is private: check its name, or log in with \`docker login ${name}\` and run again${loginNote}`
      )
    const waitNote = waitsFor === undefined ? '' : ` (${waitsFor})`
    if (status === 429)
      return new ImageError(
        ImageErrorCode.registry,
        `${name} has rate-limited image pulls from this machine${waitNote}: log in with \`docker login ${name}\` to get your own quota, or try again later${loginNote}`
      )
    return this.#registryError(`returned HTTP ${status}${waitNote}: try again later`)
  }

  /** A hint that suggests the tags most similar to the missing one. */
  async #similarTagsHint(): Promise<string> {
    const { host, repository, tag, digest } = this.#image
    if (digest !== undefined) return `${host} has no image with this digest; use its tag`
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(TAGS_TIMEOUT_MS)])
    const tagsResponse = await this.#request(this.#registry.tagsUrl(repository), {}, signal).catch(() => undefined)
    const { tags } = tryParseJsonObject(tagsResponse?.bytes ?? '') ?? {}
    const similarTags = (Array.isArray(tags) ? tags : [])
      .filter((each) => typeof each === 'string')
      .map((each) => ({ each, edits: distance(tag, each) }))
      .sort((a, b) => a.edits - b.edits)
      .slice(0, TAGS_SHOWN)
      .map(({ each }) => each)
    const [first] = similarTags
    if (first === undefined) return `${host} has no such image; check the name and tag`
    return `similar tags are ${similarTags.join(', ')}; use ${imageNameText({ host, repository, tag: first })}`
  }

  #registryError(detail: string): ImageError {
    return new ImageError(ImageErrorCode.registry, `${this.#name}: ${this.#registry.name} ${detail}`)
  }
}

/** Advice for an unreachable server, based on Node's error code. */
function adviceFor(code: string, host: string): string {
  if (code === STALLED) return 'try again later, or save the image with `docker save` and pass the file'
  if (NO_TLS_CODES.includes(code))
    return `if it does not support TLS, allow plain HTTP with \`swarm provider set --images on,http://${host}\``
  if (/CERT|VERIFY/.test(code)) return `to trust it, put its certificate into /etc/docker/certs.d/${host}/ca.crt`
  return 'check the name, or save the image with `docker save` and pass the file'
}

/** Asked only if an image from this registry has variants for both x86-64 and arm64. */
export type NeedsArm = (host: string, digests: { x64: string; arm64: string }) => Promise<boolean>

/** An image as currently resolved by a registry. */
interface ListedImage {
  /** `sha256:…` of the image's own manifest. */
  digest: string
  /** Swarm's own manifest of the image's files (a blob manifest), as opposed to the registry's manifest. */
  list: Manifest
  config: ImageConfig
  diskBytes: number
}

/**
 * Resolves an image name to a blob manifest that lists its config and layers with their digests. A tag can move, but a
 * job refers to this manifest by digest, so all its members and replicas get the same image. Registries rate-limit
 * manifest requests, so this makes only one, or two for a multi-platform image.
 * @throws ImageError
 */
export async function resolveImage(
  registry: Registry,
  image: ImageName,
  signal: AbortSignal,
  needsArm?: NeedsArm
): Promise<ListedImage> {
  const name = imageNameText(image)
  const reader = new ImageReader(registry, image, signal)
  const first = await reader.manifest(image.digest ?? image.tag)
  let { digest } = first
  let parsedManifest = readManifest(first.bytes, name)
  if ('index' in parsedManifest) {
    const usual = choosePlatform(parsedManifest.index, name)
    const arm = parsedManifest.index.find(({ os, architecture }) => os === 'linux' && architecture === 'arm64')
    const digests = { x64: usual.digest, arm64: (arm ?? usual).digest }
    const isArm = digests.arm64 !== digests.x64 && (await needsArm?.(image.host, digests)) === true
    digest = isArm ? digests.arm64 : digests.x64
    parsedManifest = readManifest((await reader.manifest(digest)).bytes, name)
  }
  if ('index' in parsedManifest) throw unsupportedImageError(name, 'has a nested image index')
  const { manifest } = parsedManifest
  const config = await reader.blob(manifest.config)
  const parsedConfig = readImageConfig(config, name)
  const list = manifestForListedFiles(filesOf(manifest), name, pinnedAddress(image, digest))
  return { digest, list, config: parsedConfig, diskBytes: diskBytesOf(manifest.layers) }
}

/** The files of an image, in blob manifest order. */
function filesOf({ config, layers }: ImageManifest): ListedFile[] {
  const row = (path: string, { digest, sizeBytes }: Descriptor): ListedFile => ({
    path,
    sizeBytes,
    sha256: new Uint8Array(Buffer.from(digest.slice('sha256:'.length), 'hex'))
  })
  return [row('config.json', config), ...layers.map((layer, index) => row(layerPath(index, layer.ending), layer))]
}
