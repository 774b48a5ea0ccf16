/**
 * Parses image metadata from registries and image files: the manifest, which lists the config and the layers, and the
 * index, which lists one manifest per platform. Both come in a Docker and an OCI format.
 */
import * as z from 'zod'
import { ownValue } from '../../../protocol/own-value.ts'
import { tryParseJsonObject, stringOrEmpty } from '../../core/text/json.ts'
import { ImageError, ImageErrorCode } from './errors.ts'

const OCI_INDEX = 'application/vnd.oci.image.index.v1+json'
const DOCKER_INDEX = 'application/vnd.docker.distribution.manifest.list.v2+json'
export const OCI_MANIFEST = 'application/vnd.oci.image.manifest.v1+json'
const DOCKER_MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json'
/** The `Accept` header. A registry reports an image as missing if its media type is not listed. */
export const MANIFEST_TYPES = [OCI_INDEX, DOCKER_INDEX, OCI_MANIFEST, DOCKER_MANIFEST].join(', ')

/** The maximum size of a manifest or config. Registries allow 4 MiB. */
export const MAX_MANIFEST_BYTES: number = 16 * 1024 * 1024
/** The same limit as Docker's. Linux can mount only a few more. */
const MAX_LAYERS = 127
const DIGEST = /^sha256:[0-9a-f]{64}$/

/** A reference to a file, in a manifest. */
export interface Descriptor {
  mediaType: string
  /** `sha256:…` */
  digest: string
  sizeBytes: number
}

/** A layer's file extension, which indicates its compression. */
export type LayerEnding = 'tar' | 'tar.gz' | 'tar.zst'

export interface ImageManifest {
  config: Descriptor
  /** The base layer first. */
  layers: Array<Descriptor & { ending: LayerEnding }>
}

export interface PlatformManifest extends Descriptor {
  os: string
  architecture: string
}

/**
 * Reads a manifest or an index.
 * @param name the image name, for messages
 * @throws ImageError
 */
export function readManifest(
  bytes: Uint8Array,
  name: string
): { manifest: ImageManifest } | { index: PlatformManifest[] } {
  const fields = tryParseJsonObject(bytes)
  if (fields === undefined) throw unsupportedImageError(name, 'has a manifest that is not valid JSON')
  if (fields['schemaVersion'] === 1)
    throw unsupportedImageError(
      name,
      'uses the schema 1 manifest format, which Docker no longer supports either: push it again'
    )
  const { manifests, config, layers } = fields
  if (Array.isArray(manifests)) return { index: manifests.flatMap((each) => platformOf(each)) }
  const imageConfigType = /^application\/vnd\.(oci\.image\.config|docker\.container\.image)\.v1\+json$/
  const descriptor = descriptorOf(config)
  if (descriptor === undefined || !Array.isArray(layers))
    throw unsupportedImageError(name, 'has a manifest without config and layers')
  if (!imageConfigType.test(descriptor.mediaType))
    throw unsupportedImageError(name, `is not a container image; its media type is ${descriptor.mediaType}`)
  if (layers.length > MAX_LAYERS)
    throw unsupportedImageError(
      name,
      `has ${layers.length} layers, and at most ${MAX_LAYERS} are allowed: build it in fewer steps`
    )
  return { manifest: { config: descriptor, layers: layers.map((each) => layerOf(each, name)) } }
}

/** Picks a Linux manifest from an index, preferring amd64, then arm64. @throws ImageError kind */
export function choosePlatform(index: readonly PlatformManifest[], name: string): PlatformManifest {
  const usable = index.filter(({ os }) => os === 'linux' || os === '')
  const preferred = ['amd64', 'arm64', ''].flatMap(
    (wanted) => usable.find(({ architecture }) => architecture === wanted) ?? []
  )
  const [found = usable[0]] = preferred
  if (found !== undefined) return found
  const platforms = [...new Set(index.map(({ os, architecture }) => `${os}/${architecture}`))]
  throw unsupportedImageError(
    name,
    `is not available for linux/amd64; it is built for ${platforms.join(', ') || 'no platform at all'}`
  )
}

function layerOf(value: unknown, name: string): Descriptor & { ending: LayerEnding } {
  const layer = descriptorOf(value)
  if (layer === undefined) throw unsupportedImageError(name, 'has a layer without a SHA-256 and a size')
  const { mediaType } = layer
  if (/foreign|nondistributable/.test(mediaType))
    throw unsupportedImageError(name, 'has a non-distributable layer, as Windows images do')
  if (/encrypted/.test(mediaType)) throw unsupportedImageError(name, 'has encrypted layers, which no provider can read')
  const [, compression] =
    /^application\/vnd\.(?:oci\.image\.layer\.v1\.tar|docker\.image\.rootfs\.diff\.tar)(?:[.+](gzip|zstd))?$/.exec(
      mediaType
    ) ?? []
  if (compression === undefined && !mediaType.endsWith('.tar'))
    throw unsupportedImageError(name, `has a layer with an unknown media type, ${mediaType}`)
  return { ...layer, ending: compression === 'gzip' ? 'tar.gz' : compression === 'zstd' ? 'tar.zst' : 'tar' }
}

/**
 * Parses an index entry. Drops entries whose OS is `unknown`, which are attestations and signatures. A missing platform
 * gives empty strings.
 */
function platformOf(value: unknown): PlatformManifest[] {
  const descriptor = descriptorOf(value)
  const { os = '', architecture = '' } = ((value as { platform?: unknown })?.platform ?? {}) as Record<string, unknown>
  if (descriptor === undefined || os === 'unknown') return []
  return [{ ...descriptor, os: stringOrEmpty(os), architecture: stringOrEmpty(architecture) }]
}

function descriptorOf(value: unknown): Descriptor | undefined {
  const { mediaType, digest, size } = (value ?? {}) as Record<string, unknown>
  const isValid = typeof digest === 'string' && DIGEST.test(digest) && Number.isSafeInteger(size) && Number(size) >= 0
  return isValid ? { mediaType: stringOrEmpty(mediaType).slice(0, 200), digest, sizeBytes: Number(size) } : undefined
}

export function unsupportedImageError(name: string, problem: string): ImageError {
  return new ImageError(ImageErrorCode.kind, `${name} ${problem}`)
}

/** The estimated ratio of unpacked to compressed size. */
const UNPACKED_RATIO = 2.5

/** @param index 0 for the base layer */
export function layerPath(index: number, ending: LayerEnding): string {
  return `layers/${String(index).padStart(3, '0')}.${ending}`
}

/** Estimates the unpacked size of the layers. */
export function diskBytesOf(layers: ReadonlyArray<{ sizeBytes: number; ending: LayerEnding }>): number {
  return Math.ceil(
    layers.reduce((sum, { sizeBytes, ending }) => sum + sizeBytes * (ending === 'tar' ? 1 : UNPACKED_RATIO), 0)
  )
}

/** Maps Node's architecture names to those used in images. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' }

/** Converts Node's architecture name to the one used in images: `amd64` for `x64`. */
export function imageArchitecture(arch: string): string {
  return ownValue(ARCHITECTURES, arch) ?? arch
}

/** The reverse of `imageArchitecture`. */
export function nodeArchitecture(architecture: string): string {
  return Object.keys(ARCHITECTURES).find((arch) => ARCHITECTURES[arch] === architecture) ?? architecture
}

const OPTIONAL_STRING = z.string().optional().catch(undefined)
const OPTIONAL_STRINGS = z.array(z.string()).optional().catch(undefined)
/** The schema of an image's `config.json`. */
const CONFIG_SCHEMA = z.object({
  /** For example `amd64` or `arm64`. */
  architecture: z.string(),
  os: z.string(),
  config: z
    .object({
      Env: OPTIONAL_STRINGS,
      Entrypoint: OPTIONAL_STRINGS,
      Cmd: OPTIONAL_STRINGS,
      WorkingDir: OPTIONAL_STRING,
      User: OPTIONAL_STRING
    })
    .catch({}),
  /** The build steps of the image and of its base images. */
  history: z
    .array(z.object({ created_by: OPTIONAL_STRING }))
    .optional()
    .catch(undefined)
})
export type ImageConfig = z.infer<typeof CONFIG_SCHEMA>

/** Reads the config of an image that providers can run. @throws ImageError kind */
export function readImageConfig(bytes: Uint8Array, name: string): ImageConfig {
  const parsed = imageConfigIn(bytes)
  if (parsed === undefined) throw unsupportedImageError(name, 'has a config that names no platform')
  if (parsed.os !== 'linux')
    throw unsupportedImageError(name, `is an image for ${parsed.os.slice(0, 50)}, and providers run Linux`)
  return parsed
}

/**
 * Parses the fields that Swarm uses, dropping those with the wrong type. Returns undefined if the config has no
 * platform.
 */
export function imageConfigIn(json: string | Uint8Array): ImageConfig | undefined {
  return CONFIG_SCHEMA.safeParse(tryParseJsonObject(json)).data
}
