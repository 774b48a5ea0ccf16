/**
 * What registries and image files say about an image: its manifest, which names the config and the layers, and the index,
 * which names one manifest for each platform. Both exist in a form of Docker and in one of OCI.
 */
import * as z from 'zod'
import { ownValue } from '../../../protocol/own-value.ts'
import { fieldsIn, textIn } from '../../core/text/json.ts'
import { ImageError, ImageErrorCode } from './errors.ts'

const OCI_INDEX = 'application/vnd.oci.image.index.v1+json'
const DOCKER_INDEX = 'application/vnd.docker.distribution.manifest.list.v2+json'
export const OCI_MANIFEST = 'application/vnd.oci.image.manifest.v1+json'
const DOCKER_MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json'
/** A registry says that there is no image if its kind is not among these. */
export const MANIFEST_TYPES = [OCI_INDEX, DOCKER_INDEX, OCI_MANIFEST, DOCKER_MANIFEST].join(', ')

/** Largest manifest and config. Registries allow 4 MiB. */
export const MAX_MANIFEST_BYTES: number = 16 * 1024 * 1024
/** As Docker has it. Linux can mount only a few more. */
const MAX_LAYERS = 127
const DIGEST = /^sha256:[0-9a-f]{64}$/

/** A file that a manifest names. */
export interface Descriptor {
  mediaType: string
  /** `sha256:…` */
  digest: string
  sizeBytes: number
}

/** How a layer is packed, as the ending of its name. */
export type LayerEnding = 'tar' | 'tar.gz' | 'tar.zst'

export interface ImageManifest {
  config: Descriptor
  /** The lowest first. */
  layers: Array<Descriptor & { ending: LayerEnding }>
}

export interface PlatformManifest extends Descriptor {
  os: string
  architecture: string
}

/**
 * Reads a manifest or an index.
 * @param name of the image, for messages
 * @throws ImageError
 */
export function readManifest(
  bytes: Uint8Array,
  name: string
): { manifest: ImageManifest } | { index: PlatformManifest[] } {
  const fields = fieldsIn(bytes)
  if (fields === undefined) throw bad(name, 'has a manifest that is not valid JSON')
  if (fields['schemaVersion'] === 1)
    throw bad(name, 'uses the schema 1 manifest format, which Docker no longer supports either: push it again')
  const { manifests, config, layers } = fields
  if (Array.isArray(manifests)) return { index: manifests.flatMap((each) => platformOf(each)) }
  const isImage = /^application\/vnd\.(oci\.image\.config|docker\.container\.image)\.v1\+json$/
  const described = descriptorOf(config)
  if (described === undefined || !Array.isArray(layers)) throw bad(name, 'has a manifest without config and layers')
  if (!isImage.test(described.mediaType))
    throw bad(name, `is not a container image; its media type is ${described.mediaType}`)
  if (layers.length > MAX_LAYERS)
    throw bad(name, `has ${layers.length} layers, and at most ${MAX_LAYERS} are allowed: build it in fewer steps`)
  return { manifest: { config: described, layers: layers.map((each) => layerOf(each, name)) } }
}

/** The manifest for the most usual platform that there is. @throws ImageError kind */
export function choosePlatform(index: readonly PlatformManifest[], name: string): PlatformManifest {
  const usable = index.filter(({ os }) => os === 'linux' || os === '')
  const usual = ['amd64', 'arm64', ''].flatMap(
    (wanted) => usable.find(({ architecture }) => architecture === wanted) ?? []
  )
  const [found = usable[0]] = usual
  if (found !== undefined) return found
  const others = [...new Set(index.map(({ os, architecture }) => `${os}/${architecture}`))]
  throw bad(name, `is not available for linux/amd64; it is built for ${others.join(', ') || 'no platform at all'}`)
}

function layerOf(value: unknown, name: string): Descriptor & { ending: LayerEnding } {
  const layer = descriptorOf(value)
  if (layer === undefined) throw bad(name, 'has a layer without a SHA-256 and a size')
  const { mediaType } = layer
  if (/foreign|nondistributable/.test(mediaType)) throw bad(name, 'has a non-distributable layer, as Windows images do')
  if (/encrypted/.test(mediaType)) throw bad(name, 'has encrypted layers, which no provider can read')
  const [, packed] =
    /^application\/vnd\.(?:oci\.image\.layer\.v1\.tar|docker\.image\.rootfs\.diff\.tar)(?:[.+](gzip|zstd))?$/.exec(
      mediaType
    ) ?? []
  if (packed === undefined && !mediaType.endsWith('.tar'))
    throw bad(name, `has a layer with an unknown media type, ${mediaType}`)
  return { ...layer, ending: packed === 'gzip' ? 'tar.gz' : packed === 'zstd' ? 'tar.zst' : 'tar' }
}

/** Entries without a platform, or of an unknown one, are attestations and signatures, unless nothing else is there. */
function platformOf(value: unknown): PlatformManifest[] {
  const described = descriptorOf(value)
  const { os = '', architecture = '' } = ((value as { platform?: unknown })?.platform ?? {}) as Record<string, unknown>
  if (described === undefined || os === 'unknown') return []
  return [{ ...described, os: textIn(os), architecture: textIn(architecture) }]
}

function descriptorOf(value: unknown): Descriptor | undefined {
  const { mediaType, digest, size } = (value ?? {}) as Record<string, unknown>
  const isRight = typeof digest === 'string' && DIGEST.test(digest) && Number.isSafeInteger(size) && Number(size) >= 0
  return isRight ? { mediaType: textIn(mediaType).slice(0, 200), digest, sizeBytes: Number(size) } : undefined
}

export function bad(name: string, what: string): ImageError {
  return new ImageError(ImageErrorCode.kind, `${name} ${what}`)
}

/** What is unpacked is about this much larger than what is compressed. */
const UNPACKED_RATIO = 2.5

/** @param index of the layer, the lowest first */
export function layerPath(index: number, ending: LayerEnding): string {
  return `layers/${String(index).padStart(3, '0')}.${ending}`
}

/** What the layers take unpacked, as well as it is known. */
export function diskBytesOf(layers: ReadonlyArray<{ sizeBytes: number; ending: LayerEnding }>): number {
  return Math.ceil(
    layers.reduce((sum, { sizeBytes, ending }) => sum + sizeBytes * (ending === 'tar' ? 1 : UNPACKED_RATIO), 0)
  )
}

/** The names of processors in images, by those of Node. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' }

/** A processor as images name it, by its name in Node: `amd64` for `x64`. */
export function imageArchitecture(arch: string): string {
  return ownValue(ARCHITECTURES, arch) ?? arch
}

/** The reverse of `imageArchitecture`. */
export function nodeArchitecture(architecture: string): string {
  return Object.keys(ARCHITECTURES).find((arch) => ARCHITECTURES[arch] === architecture) ?? architecture
}

const TEXT = z.string().optional().catch(undefined)
const TEXTS = z.array(z.string()).optional().catch(undefined)
/** What an image says about the programs in it: its `config.json`. */
const CONFIG = z.object({
  /** As images name it: `amd64`, `arm64`. */
  architecture: z.string(),
  os: z.string(),
  config: z.object({ Env: TEXTS, Entrypoint: TEXTS, Cmd: TEXTS, WorkingDir: TEXT, User: TEXT }).catch({}),
  /** The steps of its build, and of those of its base images. */
  history: z
    .array(z.object({ created_by: TEXT }))
    .optional()
    .catch(undefined)
})
export type ImageConfig = z.infer<typeof CONFIG>

/** Reads the config of an image that providers can run. @throws ImageError kind */
export function readImageConfig(bytes: Uint8Array, name: string): ImageConfig {
  const read = imageConfigIn(bytes)
  if (read === undefined) throw bad(name, 'has a config that names no platform')
  if (read.os !== 'linux') throw bad(name, `is an image for ${read.os.slice(0, 50)}, and providers run Linux`)
  return read
}

/** Takes what Swarm uses, and nothing that has another type than it must have. Undefined if it names no platform. */
export function imageConfigIn(json: string | Uint8Array): ImageConfig | undefined {
  return CONFIG.safeParse(fieldsIn(json)).data
}
