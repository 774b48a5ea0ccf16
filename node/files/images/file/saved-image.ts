/**
 * Reads what an image file says about itself: one of `docker save` or `podman save`, whose `manifest.json` names config and
 * layers, or one in the form of OCI, whose `index.json` leads to a manifest as registries have it.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { posix } from 'node:path'
import * as z from 'zod'
import { ZSTD_START } from '../../archive/zstd.ts'
import { valueIn } from '../../../core/text/json.ts'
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

/** Where images in the form of OCI begin. */
export const INDEX = 'index.json'

/** Where a file of an image lies on this disk. */
export interface Place {
  file: string
  start: number
  sizeBytes: number
}

/** Finds a file of the image by its path. */
export type PlaceOf = (path: string) => Promise<Place | undefined>

export interface SavedImage {
  /** `sha256:…` of its manifest, or of its config if it has none. */
  digest: string
  /** The content of its config. */
  config: Uint8Array
  configPlace: Place
  /** The lowest first. */
  layers: Array<Place & { ending: LayerEnding }>
}

/** What `manifest.json` says about its images. */
const DOCKER = z.array(
  z.object({ Config: z.string(), RepoTags: z.array(z.string()).catch([]), Layers: z.array(z.string()) })
)

/**
 * @param name of the file, for messages
 * @throws ImageError kind; an error that says what is missing in the file
 */
export async function readSavedImage(placeOf: PlaceOf, name: string): Promise<SavedImage> {
  const entries = DOCKER.safeParse(await jsonAt(placeOf, 'manifest.json')).data
  if (entries !== undefined) return await readDocker(placeOf, entries)
  if ((await placeOf(INDEX)) === undefined)
    throw new Error(
      'it has neither a manifest.json nor an index.json. A container export (`docker export`) is not an image'
    )
  return await readOci(placeOf, name)
}

async function readDocker(placeOf: PlaceOf, entries: z.infer<typeof DOCKER>): Promise<SavedImage> {
  const [entry, ...others] = entries
  if (entry === undefined) throw new Error('it contains no image')
  if (others.some(({ Config }) => Config !== entry.Config)) {
    const names = entries.map(({ RepoTags, Config }) => RepoTags[0] ?? Config.slice(0, 20))
    throw new Error(
      `it has ${entries.length} images, ${names.join(', ')}. Save only the one you need: \`docker save -o image.tar ${names[0]}\``
    )
  }
  const configPlace = await existing(placeOf, entry.Config)
  const hex = /[0-9a-f]{64}/.exec(entry.Config)?.[0] ?? ''
  const layers = await Promise.all(entry.Layers.map(async (path) => await existing(placeOf, path)))
  return await withEndings({ digest: `sha256:${hex}`, config: await bytesAt(configPlace), configPlace, layers })
}

async function readOci(placeOf: PlaceOf, name: string): Promise<SavedImage> {
  let place = await existing(placeOf, INDEX)
  let digest = ''
  // The index of the file may lead to that of the image, which leads to one manifest for each platform.
  for (let depth = 0; depth < 3; depth++) {
    const read = readManifest(await bytesAt(place), name)
    if ('manifest' in read) {
      const { config, layers } = read.manifest
      const configPlace = await blobAt(placeOf, config.digest)
      const placed = await Promise.all(layers.map(async (layer) => await blobAt(placeOf, layer.digest)))
      return await withEndings({ digest, config: await bytesAt(configPlace), configPlace, layers: placed })
    }
    const images = new Set(read.index.map((each) => each.digest))
    const isList = read.index.every((each) => each.architecture === '')
    if (isList && images.size > 1)
      throw new Error(`it has ${images.size} images. Save only the one you need: \`docker save -o image.tar NAME\``)
    digest = choosePlatform(read.index, name).digest
    place = await blobAt(placeOf, digest)
  }
  throw new Error('its index references no image')
}

/** The first bytes of a layer say how it is packed. What a manifest says about that is wrong in some files. */
async function withEndings({
  layers,
  ...image
}: Omit<SavedImage, 'layers'> & { layers: Place[] }): Promise<SavedImage> {
  const known = layers.map(async (place) => {
    await using handle = await open(place.file)
    const start = await readExactly(handle, place.start, Math.min(4, place.sizeBytes))
    const magic = Buffer.from(start ?? []).toString('hex')
    const ending: LayerEnding = magic.startsWith('1f8b') ? 'tar.gz' : ZSTD_START.test(magic) ? 'tar.zst' : 'tar'
    return { ...place, ending }
  })
  return { ...image, layers: await Promise.all(known) }
}

async function blobAt(placeOf: PlaceOf, digest: string): Promise<Place> {
  return await existing(placeOf, `blobs/${digest.replace(':', '/')}`)
}

async function existing(placeOf: PlaceOf, path: string): Promise<Place> {
  const place = await placeOf(posix.normalize(path))
  if (place === undefined) throw new Error(`${path} is missing from it`)
  return place
}

async function jsonAt(placeOf: PlaceOf, path: string): Promise<unknown> {
  const place = await placeOf(path)
  return place === undefined ? undefined : valueIn(Buffer.from(await bytesAt(place)).toString())
}

async function bytesAt({ file, start, sizeBytes }: Place): Promise<Uint8Array> {
  if (sizeBytes > MAX_MANIFEST_BYTES) throw new Error(`a metadata file in it has ${sizeBytes} bytes`)
  await using handle = await open(file)
  return await partAt(handle, start, sizeBytes)
}

/** A saved image has a few entries for each layer. */
const MAX_ENTRIES = 20_000
const HARD_LINK = '1'
const SYMBOLIC_LINK = '2'

interface TarPart {
  start: number
  sizeBytes: number
}

/**
 * Finds out where the files of a tar archive lie in it, and reads nothing but their headers. Links stand
 * for the files that they lead to: `docker save` of older versions writes them for a layer that comes twice. Throws an
 * error that says what is wrong with the archive.
 */
export async function listTar(handle: FileHandle): Promise<Map<string, TarPart>> {
  const { size } = await handle.stat()
  const files = new Map<string, TarPart>()
  const links = new Map<string, string>()
  let overrides: TarOverrides = {}
  for (let at = 0, entries = 0; at < size; entries++) {
    const block = await partAt(handle, at, BLOCK_BYTES)
    if (block.every((byte) => byte === 0)) break
    const plain = readHeader(block)
    const head = plain !== undefined && isOverride(plain.flag) ? plain : readHeader(block, overrides)
    if (head === undefined) throw new Error(at === 0 ? 'it is not a tar archive' : 'a header in it is damaged')
    const { flag, path, target, sizeBytes } = head
    at += BLOCK_BYTES
    if (at + sizeBytes > size) throw new Error(`it ends in the middle of ${path}`)
    if (isOverride(flag)) {
      if (sizeBytes > MAX_META_BYTES) throw new Error('a header in it is damaged')
      const more = readOverrides(flag, await partAt(handle, at, sizeBytes))
      if (more === undefined) throw new Error('a header in it is damaged')
      overrides = { ...overrides, ...more }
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

async function partAt(handle: FileHandle, at: number, length: number): Promise<Buffer> {
  const bytes = await readExactly(handle, at, length)
  if (bytes === undefined) throw new Error('it is truncated')
  return Buffer.from(bytes.buffer, bytes.byteOffset, length)
}
