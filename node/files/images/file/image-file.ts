/**
 * Takes an image from a file or a folder on this disk. Its layers stay where they are: each is a part of the archive. Only a
 * compressed archive is unpacked first.
 */
import { type BigIntStats, createReadStream, createWriteStream } from 'node:fs'
import { lstat, open, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { Duplex, type Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { SwarmError } from '../../../../protocol/errors.ts'
import { decompressZstd, ZSTD_START } from '../../archive/zstd.ts'
import { buildManifest } from '../../blob/chunker.ts'
import { BlobError, BlobErrorCode } from '../../blob/errors.ts'
import { asDiskError } from '../../blob/file-io.ts'
import { stampOf } from '../../data/scan.ts'
import { ImageError, ImageErrorCode } from '../errors.ts'
import { diskBytesOf, layerPath, readImageConfig } from '../image-manifest.ts'
import type { LocalImage, StoredImages } from '../stored-images.ts'
import { INDEX, listTar, type PlaceOf, readSavedImage } from './saved-image.ts'

/** How archives are packed, by their first bytes. Node unpacks the first two. */
const PACKED: Array<{ magic: RegExp; unpack: (() => Duplex) | string }> = [
  { magic: /^1f8b/, unpack: createGunzip },
  { magic: ZSTD_START, unpack: () => Duplex.from(decompressZstd()) },
  { magic: /^fd377a58/, unpack: 'xz -dk' },
  { magic: /^425a68/, unpack: 'bzip2 -dk' }
]

/**
 * @param path absolute, of an archive or of a folder in the form of OCI
 * @throws ImageError file, kind
 */
export async function takeImageFile(stored: StoredImages, path: string, signal: AbortSignal): Promise<LocalImage> {
  try {
    const isFolder = (await statOf(path)).isDirectory()
    const stamp = stampOf(isFolder ? await statOf(join(path, INDEX)) : await statOf(path))
    // Images that earlier versions took in have a third entry.
    const origin = JSON.stringify([path, stamp, null])
    const known = await stored.find(origin)
    if (known !== undefined) return known
    const take = async (placeOf: PlaceOf): Promise<LocalImage> =>
      await hashImage(placeOf, { name: path, origin, signal })
    if (isFolder) return await kept(stored, await take(folderPlaces(path)))
    const unpack = await packingOf(path)
    if (unpack === undefined) return await kept(stored, await take(await archivePlaces(path)))
    return await stored.withArchive(async (file) => {
      await pipeline(createReadStream(path) as Readable, unpack(), createWriteStream(file), { signal }).catch(
        asDiskError
      )
      return await take(await archivePlaces(file))
    })
  } catch (cause) {
    const hasChanged = cause instanceof BlobError && cause.code === BlobErrorCode.changed
    if ((cause instanceof SwarmError && !hasChanged) || signal.aborted) throw cause
    const { message } = cause as Error
    throw new ImageError(
      ImageErrorCode.file,
      `${path} cannot be used as an image: ${message}; save it again with \`docker save -o image.tar NAME\``,
      { cause }
    )
  }
}

/** Reads all bytes once, for the digests of their pieces. */
export async function hashImage(
  placeOf: PlaceOf,
  { name, origin, signal }: { name: string; origin: string; signal: AbortSignal }
): Promise<LocalImage> {
  const { digest, config, configPlace, layers } = await readSavedImage(placeOf, name)
  const parsed = readImageConfig(config, name)
  const places = [configPlace, ...layers]
  const paths = ['config.json', ...layers.map(({ ending }, index) => layerPath(index, ending))]
  const sources = places.map(({ file, ...part }, index) => ({ path: paths[index]!, file, part }))
  return {
    list: await buildManifest(sources, '', signal),
    placed: {
      origin,
      files: places.map(({ file, start }) => ({ file, start })),
      digest,
      config: parsed,
      diskBytes: diskBytesOf(layers)
    }
  }
}

export async function archivePlaces(file: string): Promise<PlaceOf> {
  await using handle = await open(file)
  const parts = await listTar(handle)
  return async (path) => {
    const part = parts.get(path)
    return part && { ...part, file }
  }
}

/** A folder in the form of OCI. Nothing outside of it is taken, whatever its manifests say. */
function folderPlaces(folder: string): PlaceOf {
  return async (path) => {
    if (!/^blobs\/sha256\/[0-9a-f]{64}$/.test(path) && path !== INDEX) return undefined
    const file = join(folder, path)
    const found = await lstat(file).catch(() => undefined)
    return found?.isFile() === true ? { file, start: 0, sizeBytes: found.size } : undefined
  }
}

async function statOf(path: string): Promise<BigIntStats> {
  return await stat(path, { bigint: true }).catch((cause: NodeJS.ErrnoException) => {
    if (cause.code !== 'ENOENT') throw cause
    throw new ImageError(
      ImageErrorCode.file,
      `${path} does not exist: specify a file from \`docker save\`, a directory with a Dockerfile, or an image like python:3.12`
    )
  })
}

async function packingOf(path: string): Promise<(() => Duplex) | undefined> {
  await using handle = await open(path)
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(4), 0, 4, 0)
  if (bytesRead === 0) throw new Error('it is empty')
  const unpack = PACKED.find(({ magic }) => magic.test(buffer.toString('hex')))?.unpack
  if (typeof unpack === 'string') throw new Error(`decompress it first with \`${unpack} ${path}\``)
  return unpack
}

async function kept(stored: StoredImages, image: LocalImage): Promise<LocalImage> {
  await stored.save(image)
  return image
}
