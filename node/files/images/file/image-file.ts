/**
 * Imports an image from a local archive or folder. Layers are read in place, as byte ranges of the archive. Only a
 * compressed archive is decompressed first.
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
import { OCI_INDEX_FILE, listTar, type ImageFileLocator, readSavedImage } from './saved-image.ts'

/**
 * Compression formats, by magic number. Node handles the first two. For the others, `unpack` is the command that the
 * user must run.
 */
const COMPRESSION_FORMATS: Array<{ magic: RegExp; unpack: (() => Duplex) | string }> = [
  { magic: /^1f8b/, unpack: createGunzip },
  { magic: ZSTD_START, unpack: () => Duplex.from(decompressZstd()) },
  { magic: /^fd377a58/, unpack: 'xz -dk' },
  { magic: /^425a68/, unpack: 'bzip2 -dk' }
]

/**
 * @param path the absolute path of an archive or an OCI layout folder
 * @throws ImageError file, kind
 */
export async function importImageFile(
  imageStore: StoredImages,
  path: string,
  signal: AbortSignal
): Promise<LocalImage> {
  try {
    const isFolder = (await statOf(path)).isDirectory()
    const stamp = stampOf(isFolder ? await statOf(join(path, OCI_INDEX_FILE)) : await statOf(path))
    // `origin` is the cache key of the import. Without the `null`, stored images would not be found.
    const origin = JSON.stringify([path, stamp, null])
    const storedImage = await imageStore.find(origin)
    if (storedImage !== undefined) return storedImage
    const hashFrom = async (locate: ImageFileLocator): Promise<LocalImage> =>
      await hashImage(locate, { name: path, origin, signal })
    if (isFolder) return await saveImage(imageStore, await hashFrom(folderLocator(path)))
    const unpack = await decompressorFor(path)
    if (unpack === undefined) return await saveImage(imageStore, await hashFrom(await archiveLocator(path)))
    return await imageStore.withArchive(async (file) => {
      await pipeline(createReadStream(path) as Readable, unpack(), createWriteStream(file), { signal }).catch(
        asDiskError
      )
      return await hashFrom(await archiveLocator(file))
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

/**
 * Reads the whole image once to compute its chunk digests. In the result, `list` is the manifest of its files, and
 * `placed` has their locations on disk and the image's metadata.
 */
export async function hashImage(
  locate: ImageFileLocator,
  { name, origin, signal }: { name: string; origin: string; signal: AbortSignal }
): Promise<LocalImage> {
  const { digest, config, configPlace, layers } = await readSavedImage(locate, name)
  const parsed = readImageConfig(config, name)
  const locations = [configPlace, ...layers]
  const paths = ['config.json', ...layers.map(({ ending }, index) => layerPath(index, ending))]
  const sources = locations.map(({ file, ...part }, index) => ({ path: paths[index]!, file, part }))
  return {
    list: await buildManifest(sources, '', signal),
    placed: {
      origin,
      files: locations.map(({ file, start }) => ({ file, start })),
      digest,
      config: parsed,
      diskBytes: diskBytesOf(layers)
    }
  }
}

export async function archiveLocator(file: string): Promise<ImageFileLocator> {
  await using handle = await open(file)
  const parts = await listTar(handle)
  return async (path) => {
    const part = parts.get(path)
    return part && { ...part, file }
  }
}

/** Locates files in an OCI layout folder. Paths outside the folder are never read, whatever its manifests say. */
function folderLocator(folder: string): ImageFileLocator {
  return async (path) => {
    if (!/^blobs\/sha256\/[0-9a-f]{64}$/.test(path) && path !== OCI_INDEX_FILE) return undefined
    const file = join(folder, path)
    const stats = await lstat(file).catch(() => undefined)
    return stats?.isFile() === true ? { file, start: 0, sizeBytes: stats.size } : undefined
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

async function decompressorFor(path: string): Promise<(() => Duplex) | undefined> {
  await using handle = await open(path)
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(4), 0, 4, 0)
  if (bytesRead === 0) throw new Error('it is empty')
  const unpack = COMPRESSION_FORMATS.find(({ magic }) => magic.test(buffer.toString('hex')))?.unpack
  if (typeof unpack === 'string') throw new Error(`decompress it first with \`${unpack} ${path}\``)
  return unpack
}

async function saveImage(imageStore: StoredImages, image: LocalImage): Promise<LocalImage> {
  await imageStore.save(image)
  return image
}
