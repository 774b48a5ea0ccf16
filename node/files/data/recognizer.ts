/**
 * Detects files of named datasets in a job's upload, by path, inode or content. This is needed to enforce each
 * dataset's `--only` rule, which restricts the providers that may receive it.
 */
import { createHash, hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { basename, join } from 'node:path'
import { RecentMap } from '../../core/recent-map.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { bytesOf } from '../archive/byte-names.ts'
import { CHUNK_BYTES } from '../blob/manifest.ts'
import type { DatasetCopy } from './dataset-copies.ts'
import { type DiskFile, filesAt, realPathOf, skipUnreachable, withParents } from './disk-files.ts'
import type { DataLibrary, NamedData } from './library.ts'
import { isSettledStamp } from './scan.ts'
import { checkGranted } from '../../core/disk/granted.ts'

/** Shorter contents, such as `0` or `{}`, can be equal by chance. They match only if the file name matches too. */
const MIN_UNIQUE_BYTES = 16
const MAX_CACHED = 100_000

export interface Upload {
  /** Local files and directories. */
  paths: readonly string[]
  /** Copied datasets, whose originals may have been edited, moved or deleted since. */
  copies?: readonly DatasetCopy[]
  /** A packed working directory, and the directories that it was packed from. */
  archive?: string | undefined
  dirs?: readonly string[] | undefined
}

export interface Recognized {
  /** One matching file for each dataset in the upload, keyed by dataset name. */
  found: Map<string, string>
  /** The real paths of the uploaded files and of their ancestors, see `withParents`. */
  places: Map<string, string>
}

/** An uploaded file to compare. `print` returns its fingerprint, or undefined if the file was deleted. */
interface Candidate {
  file: string
  sizeBytes: number
  print: () => Promise<string | undefined>
}

/**
 * A dataset with its current files. `remembered` has the stored fingerprints, whose files may have changed or moved
 * since.
 */
interface ListedDataset extends NamedData {
  files: DiskFile[]
  remembered: string[]
}

/** Its section of the node's key-value store holds each dataset's file fingerprints, under the key `prints NAME`. */
export class Recognizer {
  readonly #library: DataLibrary
  readonly #section: Section
  readonly #digests = new RecentMap<string, string>(MAX_CACHED)

  constructor(library: DataLibrary, section: Section) {
    this.#library = library
    this.#section = section
  }

  /** Stores the fingerprints of a dataset, so that its rule still applies after its files are moved. */
  async remember({ name, path }: Pick<NamedData, 'name' | 'path'>): Promise<void> {
    await this.#addFingerprints(name, await this.#fingerprintsOf(await filesAt([path])))
  }

  async recognize({ paths, copies = [], archive, dirs = [] }: Upload): Promise<Recognized> {
    // Fail if this node cannot read a restricted dataset, because its rule would then miss newer files.
    for (const { name, path, only } of this.#library.names())
      if (only !== undefined)
        checkGranted(
          path,
          'read',
          `. Every job is checked against the dataset ${name}; if its files are gone, create an empty directory there to keep its rule`
        )
    const sets = await Promise.all(this.#library.names().map(async (dataset) => await this.#list(dataset)))
    const packed = archive === undefined ? [] : await archiveCandidates(archive, new Set(sets.flatMap(sizesOf)))
    // A packed file may have been edited or deleted since, so also check the path that it was packed from.
    const realDirs = await Promise.all(dirs.map(realPathOf))
    const sources = realDirs.flatMap((dir) => packed.map(({ file }) => join(dir, file)))
    sources.push(...copies.flatMap(({ originals }) => originals))
    const directFiles = await filesAt(paths)
    const onDisk = [...directFiles, ...(await filesAt(sources))]
    const places = withParents([...sources, ...onDisk.map(({ real }) => real)])
    const inodes = new Map(onDisk.map(({ id, file }) => [id, file]))
    const candidates = packed.concat(this.#candidates(directFiles), copies.flatMap(copiedCandidates))
    const found = new Map<string, string>()
    for (const set of sets) {
      const file =
        places.get(await realPathOf(set.path)) ??
        inodes.get(set.files.find(({ id }) => inodes.has(id))?.id ?? '') ??
        (await this.#findCopy(set, candidates))
      if (file !== undefined) found.set(set.name, file)
    }
    return { found, places }
  }

  /** Returns the paths that contain a copy of, or a link to, one of the dataset's files. */
  async pathsContaining(dataset: NamedData, paths: Iterable<string>): Promise<string[]> {
    const set = await this.#list(dataset)
    const matchingPaths: string[] = []
    for (const path of paths)
      if ((await this.#findCopy(set, this.#candidates(await filesAt([path])))) !== undefined) matchingPaths.push(path)
    return matchingPaths
  }

  #candidates(files: readonly DiskFile[]): Candidate[] {
    return files.map((diskFile) => ({
      file: diskFile.file,
      sizeBytes: diskFile.stamp.sizeBytes,
      print: async () => await this.#fingerprintOf(diskFile)
    }))
  }

  /** Finds a candidate with the same content as a dataset file. Hashes only files whose size occurs on both sides. */
  async #findCopy(set: ListedDataset, candidates: readonly Candidate[]): Promise<string | undefined> {
    const sizes = new Set(sizesOf(set))
    const sameSizeCandidates = candidates.filter(({ sizeBytes }) => sizes.has(sizeBytes))
    const commonSizes = new Set(sameSizeCandidates.map(({ sizeBytes }) => sizeBytes))
    const current = await this.#fingerprintsOf(set.files.filter(({ stamp }) => commonSizes.has(stamp.sizeBytes)))
    const fingerprints = new Set([...set.remembered, ...current])
    for (const candidate of sameSizeCandidates) {
      const fileFingerprint = await candidate.print()
      if (fileFingerprint === undefined || !fingerprints.has(fileFingerprint)) continue
      // Store the match, because a workload may resubmit the same copy after the original has changed.
      if (!set.remembered.includes(fileFingerprint)) await this.#addFingerprints(set.name, [fileFingerprint])
      return candidate.file
    }
    return undefined
  }

  async #list(dataset: NamedData): Promise<ListedDataset> {
    return { ...dataset, files: await filesAt([dataset.path]), remembered: await this.#loadFingerprints(dataset.name) }
  }

  async #loadFingerprints(name: string): Promise<string[]> {
    const bytes = await this.#section.get(`prints ${name}`)
    return bytes === undefined ? [] : storedJson<string[]>(bytes)
  }

  async #addFingerprints(name: string, added: readonly string[]): Promise<void> {
    const fingerprints = [...new Set([...(await this.#loadFingerprints(name)), ...added])]
    await this.#section.put(`prints ${name}`, Buffer.from(JSON.stringify(fingerprints)), SYNCED)
  }

  async #fingerprintsOf(files: readonly DiskFile[]): Promise<string[]> {
    const fingerprints: Array<string | undefined> = []
    for (const file of files) fingerprints.push(await this.#fingerprintOf(file))
    return fingerprints.filter((fileFingerprint) => fileFingerprint !== undefined)
  }

  async #fingerprintOf({ file, id, stamp }: DiskFile): Promise<string | undefined> {
    const key = `${id} ${stamp.sizeBytes} ${stamp.ctimeNs}`
    let digest = this.#digests.get(key)
    if (digest === undefined) {
      const isSettled = isSettledStamp(stamp, this.#library.now())
      const chunkDigests = await this.#library.cachedDigests({ file, stamp }, CHUNK_BYTES)
      digest = chunkDigests
        ? hash('sha256', chunkDigests)
        : await digestOfChunks(createReadStream(bytesOf(file))).catch(skipUnreachable)
      if (digest === undefined) return undefined
      if (isSettled) this.#digests.set(key, digest)
    }
    return fingerprint(file, stamp.sizeBytes, digest)
  }
}

function fingerprint(file: string, sizeBytes: number, digest: string): string {
  return `${sizeBytes} ${digest} ${sizeBytes < MIN_UNIQUE_BYTES ? basename(file) : ''}`
}

/** The file sizes of a dataset, except 0: empty files have no content to recognize. */
function sizesOf({ files, remembered: storedFingerprints }: ListedDataset): number[] {
  const sizes = [
    ...files.map(({ stamp }) => stamp.sizeBytes),
    ...storedFingerprints.map((fileFingerprint) => Number.parseInt(fileFingerprint, 10))
  ]
  return sizes.filter((size) => size > 0)
}

function copiedCandidates({ set: { sealed }, originals }: DatasetCopy): Candidate[] {
  return sealed.files.map(({ path, sizeBytes, firstChunk, chunkCount }, at) => {
    const digests = sealed.chunks.slice(firstChunk, firstChunk + chunkCount).map(({ sha256 }) => sha256)
    const print = async () => fingerprint(path, sizeBytes, hash('sha256', Buffer.from(digests.join(''), 'hex')))
    return { file: originals[at] ?? path, sizeBytes, print }
  })
}

/**
 * Lists the files in an archive.
 * @param sizes only files of these sizes are hashed
 */
async function archiveCandidates(archive: string, sizes: ReadonlySet<number>): Promise<Candidate[]> {
  const [{ readTar }, { entryOf }] = await Promise.all([
    import('../archive/read-tar.ts'),
    import('../archive/inspect.ts')
  ])
  const files: Candidate[] = []
  await readTar(archive, { maxUnpackedBytes: Infinity }, async (header) => {
    const entry = entryOf(header)
    if (entry?.type !== 'file') return
    const { path: file, sizeBytes } = entry
    const fileFingerprint = sizes.has(sizeBytes)
      ? fingerprint(file, sizeBytes, await digestOfChunks(header.content()))
      : undefined
    files.push({ file, sizeBytes, print: async () => fileFingerprint })
  })
  return files
}

/**
 * The SHA-256 over the digests of all chunks. `DataLibrary` caches those digests, so datasets need not be read again.
 */
async function digestOfChunks(content: AsyncIterable<Buffer>): Promise<string> {
  const fileHash = createHash('sha256')
  let chunkHash = createHash('sha256')
  let filled = 0
  for await (const buffer of content)
    for (let at = 0; at < buffer.length; ) {
      const part = buffer.subarray(at, at + CHUNK_BYTES - filled)
      chunkHash.update(part)
      at += part.length
      filled = (filled + part.length) % CHUNK_BYTES
      if (filled > 0) continue
      fileHash.update(chunkHash.digest())
      chunkHash = createHash('sha256')
    }
  if (filled > 0) fileHash.update(chunkHash.digest())
  return fileHash.digest('hex')
}
