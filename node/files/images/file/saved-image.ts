/**
 * Reads the metadata of a saved image: either the output of `docker save` or `podman save`, whose `manifest.json` lists
 * the config and layers, or an OCI layout, whose `index.json` points to a registry-style manifest.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { posix } from 'node:path'
import * as z from 'zod'
import { ZSTD_START } from '../../archive/zstd.ts'
import { tryParseJson } from '../../../core/text/json.ts'
import {
  BLOCK_BYTES,
  isOverride,
  MAX_META_BYTES,
  readHeader,
  readOverrides,
  type TarOverrides
} from '../../archive/tar-header.ts'
import { readExactly } from '../../blob/file-io.ts'
import { choosePlatform, type LayerEnding, MAX_MANIFEST_BYTES, readManifest } from '../image-manifest.ts'

/** The entry point of an OCI layout. */
export const OCI_INDEX_FILE = 'index.json'

/** The location of one of an image's files on disk. */
export interface ImageFileLocation {
  file: string
  start: number
  sizeBytes: number
}

/** Finds a file of the image by its path. */
export type ImageFileLocator = (path: string) => Promise<ImageFileLocation | undefined>

export interface SavedImage {
  /** `sha256:…` of its manifest, or of its config if it has none. */
  digest: string
  /** The content of its config. */
  config: Uint8Array
  /** The location of its config. */
  configPlace: ImageFileLocation
  /** The base layer first. `ending` is the file extension for the layer's compression. */
  layers: Array<ImageFileLocation & { ending: LayerEnding }>
}

/** The schema of `manifest.json`. */
const DOCKER_MANIFEST_SCHEMA = z.array(
  z.object({ Config: z.string(), RepoTags: z.array(z.string()).catch([]), Layers: z.array(z.string()) })
)

/**
 * @param name the file name, for messages
 * @throws ImageError kind, or an `Error` that says what the file lacks
 */
export async function readSavedImage(locate: ImageFileLocator, name: string): Promise<SavedImage> {
  const entries = DOCKER_MANIFEST_SCHEMA.safeParse(await jsonAt(locate, 'manifest.json')).data
  if (entries !== undefined) return await readDocker(locate, entries)
  if ((await locate(OCI_INDEX_FILE)) === undefined)
    throw new Error(
      'it has neither a manifest.json nor an index.json. A container export (`docker export`) is not an image'
    )
  return await readOci(locate, name)
}

async function readDocker(
  locate: ImageFileLocator,
  entries: z.infer<typeof DOCKER_MANIFEST_SCHEMA>
): Promise<SavedImage> {
  const [entry, ...others] = entries
  if (entry === undefined) throw new Error('it contains no image')
  if (others.some(({ Config }) => Config !== entry.Config)) {
    const names = entries.map(({ RepoTags, Config }) => RepoTags[0] ?? Config.slice(0, 20))
    throw new Error(
      `it has ${entries.length} images, ${names.join(', ')}. Save only the one you need: \`docker save -o image.tar ${names[0]}\``
    )
  }
  const configPlace = await requireFile(locate, entry.Config)
  const hex = /[0-9a-f]{64}/.exec(entry.Config)?.[0] ?? ''
  const layers = await Promise.all(entry.Layers.map(async (path) => await requireFile(locate, path)))
  return await withLayerExtensions({ digest: `sha256:${hex}`, config: await bytesAt(configPlace), configPlace, layers })
}

async function readOci(locate: ImageFileLocator, name: string): Promise<SavedImage> {
  let location = await requireFile(locate, OCI_INDEX_FILE)
  let digest = ''
  // The layout's index may point to the image's index, which points to one manifest per platform.
  for (let depth = 0; depth < 3; depth++) {
    const parsed = readManifest(await bytesAt(location), name)
    if ('manifest' in parsed) {
      const { config, layers } = parsed.manifest
      const configPlace = await blobAt(locate, config.digest)
      const layerLocations = await Promise.all(layers.map(async (layer) => await blobAt(locate, layer.digest)))
      return await withLayerExtensions({
        digest,
        config: await bytesAt(configPlace),
        configPlace,
        layers: layerLocations
      })
    }
    const images = new Set(parsed.index.map((each) => each.digest))
    const isImageList = parsed.index.every((each) => each.architecture === '')
    if (isImageList && images.size > 1)
      throw new Error(`it has ${images.size} images. Save only the one you need: \`docker save -o image.tar NAME\``)
    digest = choosePlatform(parsed.index, name).digest
    location = await blobAt(locate, digest)
  }
  throw new Error('its index references no image')
}

/** Detects each layer's compression from its magic number, because some manifests declare the wrong one. */
async function withLayerExtensions({
  layers,
  ...image
}: Omit<SavedImage, 'layers'> & { layers: ImageFileLocation[] }): Promise<SavedImage> {
  const detected = layers.map(async (location) => {
    await using handle = await open(location.file)
    const start = await readExactly(handle, location.start, Math.min(4, location.sizeBytes))
    const magic = Buffer.from(start ?? []).toString('hex')
    const ending: LayerEnding = magic.startsWith('1f8b') ? 'tar.gz' : ZSTD_START.test(magic) ? 'tar.zst' : 'tar'
    return { ...location, ending }
  })
  return { ...image, layers: await Promise.all(detected) }
}

async function blobAt(locate: ImageFileLocator, digest: string): Promise<ImageFileLocation> {
  return await requireFile(locate, `blobs/${digest.replace(':', '/')}`)
}

async function requireFile(locate: ImageFileLocator, path: string): Promise<ImageFileLocation> {
  const location = await locate(posix.normalize(path))
  if (location === undefined) throw new Error(`${path} is missing from it`)
  return location
}

async function jsonAt(locate: ImageFileLocator, path: string): Promise<unknown> {
  const location = await locate(path)
  return location === undefined ? undefined : tryParseJson(Buffer.from(await bytesAt(location)).toString())
}

async function bytesAt({ file, start, sizeBytes }: ImageFileLocation): Promise<Uint8Array> {
  if (sizeBytes > MAX_MANIFEST_BYTES) throw new Error(`a metadata file in it has ${sizeBytes} bytes`)
  await using handle = await open(file)
  return await readRange(handle, start, sizeBytes)
}

/** The maximum number of tar entries to read. A saved image has only a few for each layer. */
const MAX_ENTRIES = 20_000
const HARD_LINK = '1'
const SYMBOLIC_LINK = '2'

interface TarPart {
  start: number
  sizeBytes: number
}

/**
 * Indexes the files in a tar archive by reading only the headers. Links are resolved to their targets: older versions
 * of `docker save` write a link for a duplicate layer. Throws an error that says what is wrong with the archive.
 */
export async function listTar(handle: FileHandle): Promise<Map<string, TarPart>> {
  const { size } = await handle.stat()
  const files = new Map<string, TarPart>()
  const links = new Map<string, string>()
  let overrides: TarOverrides = {}
  for (let at = 0, entries = 0; at < size; entries++) {
    const block = await readRange(handle, at, BLOCK_BYTES)
    if (block.every((byte) => byte === 0)) break
    const rawHeader = readHeader(block)
    const head = rawHeader !== undefined && isOverride(rawHeader.flag) ? rawHeader : readHeader(block, overrides)
    if (head === undefined) throw new Error(at === 0 ? 'it is not a tar archive' : 'a header in it is damaged')
    const { flag, path, target, sizeBytes } = head
    at += BLOCK_BYTES
    if (at + sizeBytes > size) throw new Error(`it ends in the middle of ${path}`)
    if (isOverride(flag)) {
      if (sizeBytes > MAX_META_BYTES) throw new Error('a header in it is damaged')
      const newOverrides = readOverrides(flag, await readRange(handle, at, sizeBytes))
      if (newOverrides === undefined) throw new Error('a header in it is damaged')
      overrides = { ...overrides, ...newOverrides }
    } else {
      const name = posix.normalize(path)
      if (flag === '0') files.set(name, { start: at, sizeBytes })
      if (flag === SYMBOLIC_LINK) links.set(name, posix.join(posix.dirname(name), target))
      if (flag === HARD_LINK) links.set(name, posix.normalize(target))
      overrides = {}
    }
    at += Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES
    if (entries > MAX_ENTRIES) break
  }
  for (const [path, target] of links) {
    const file = files.get(target)
    if (file !== undefined) files.set(path, file)
  }
  return files
}

async function readRange(handle: FileHandle, at: number, length: number): Promise<Buffer> {
  const bytes = await readExactly(handle, at, length)
  if (bytes === undefined) throw new Error('it is truncated')
  return Buffer.from(bytes.buffer, bytes.byteOffset, length)
}
