/** Recognizes the files of named datasets in what a job uploads: by path, by inode, and by content. */
import { createHash, hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { basename, join } from 'node:path'
import { RecentMap } from '../../core/recent-map.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { bytesOf } from '../archive/byte-names.ts'
import { CHUNK_BYTES } from '../blob/manifest.ts'
import { type DiskFile, filesAt, realPathOf, skipUnreachable, withParents } from './disk-files.ts'
import type { DataLibrary, NamedData } from './library.ts'
import { checkGranted } from '../../core/disk/granted.ts'

/** Shorter contents, such as `0` or `{}`, occur by chance. They count only under the same file name. */
const MIN_UNIQUE_BYTES = 16
const MAX_CACHED = 100_000

export interface Upload {
  /** Files and directories of this machine. */
  paths: readonly string[]
  /** A packed working directory, and the directories that it was packed from. */
  archive?: string | undefined
  dirs?: readonly string[] | undefined
}

export interface Recognized {
  /** For each dataset in the upload, one of the files that show it. */
  found: Map<string, string>
  /** The real paths of the uploaded files, see `withParents`. */
  places: Map<string, string>
}

/** `print` is undefined if the file has vanished. */
interface Candidate {
  file: string
  sizeBytes: number
  print: () => Promise<string | undefined>
}

/** `remembered` has fingerprints of files that may have been changed or moved since. */
interface Listed extends NamedData {
  files: DiskFile[]
  remembered: string[]
}

/** Keys of its section in the store: `prints NAME`. */
export class Recognizer {
  readonly #library: DataLibrary
  readonly #section: Section
  readonly #digests = new RecentMap<string, string>(MAX_CACHED)

  constructor(library: DataLibrary, section: Section) {
    this.#library = library
    this.#section = section
  }

  /** Stores the fingerprints of a dataset, so that its rule outlasts a move of its files. */
  async remember({ name, path }: Pick<NamedData, 'name' | 'path'>): Promise<void> {
    await this.#add(name, await this.#printsOf(await filesAt([path])))
  }

  async recognize({ paths, archive, dirs = [] }: Upload): Promise<Recognized> {
    // The rule of a hidden dataset would miss its newer files.
    for (const { name, path, only } of this.#library.names())
      if (only !== undefined)
        checkGranted(
          path,
          'read',
          `. Every job is checked against the dataset ${name}; if its files are gone, create an empty directory there to keep its rule`
        )
    const sets = await Promise.all(this.#library.names().map(async (named) => await this.#list(named)))
    const packed = archive === undefined ? [] : await filesIn(archive, new Set(sets.flatMap(sizesOf)))
    // A packed file may have been edited or deleted since, so the place that it came from counts too.
    const tops = await Promise.all(dirs.map(realPathOf))
    const sources = tops.flatMap((top) => packed.map(({ file }) => join(top, file)))
    const loose = await filesAt(paths)
    const onDisk = [...loose, ...(await filesAt(sources))]
    const places = withParents([...sources, ...onDisk.map(({ real }) => real)])
    const inodes = new Map(onDisk.map(({ id, file }) => [id, file]))
    const candidates = packed.concat(this.#candidates(loose))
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

  /** Those of these files and directories that hold a copy of one of the dataset's files, or a link to one. */
  async holdersOf(named: NamedData, paths: Iterable<string>): Promise<string[]> {
    const set = await this.#list(named)
    const holders: string[] = []
    for (const path of paths)
      if ((await this.#findCopy(set, this.#candidates(await filesAt([path])))) !== undefined) holders.push(path)
    return holders
  }

  #candidates(files: readonly DiskFile[]): Candidate[] {
    return files.map((one) => ({
      file: one.file,
      sizeBytes: one.stamp.sizeBytes,
      print: async () => await this.#print(one)
    }))
  }

  /** Reads only files whose size occurs on both sides. */
  async #findCopy(set: Listed, candidates: readonly Candidate[]): Promise<string | undefined> {
    const sizes = new Set(sizesOf(set))
    const alike = candidates.filter(({ sizeBytes }) => sizes.has(sizeBytes))
    const shared = new Set(alike.map(({ sizeBytes }) => sizeBytes))
    const current = await this.#printsOf(set.files.filter(({ stamp }) => shared.has(stamp.sizeBytes)))
    const prints = new Set([...set.remembered, ...current])
    for (const candidate of alike) {
      const print = await candidate.print()
      if (print === undefined || !prints.has(print)) continue
      // A workload submits the same copy again after the original has changed.
      if (!set.remembered.includes(print)) await this.#add(set.name, [print])
      return candidate.file
    }
    return undefined
  }

  async #list(named: NamedData): Promise<Listed> {
    return { ...named, files: await filesAt([named.path]), remembered: await this.#remembered(named.name) }
  }

  async #remembered(name: string): Promise<string[]> {
    const bytes = await this.#section.get(`prints ${name}`)
    return bytes === undefined ? [] : (JSON.parse(Buffer.from(bytes).toString()) as string[])
  }

  async #add(name: string, added: readonly string[]): Promise<void> {
    const prints = [...new Set([...(await this.#remembered(name)), ...added])]
    await this.#section.put(`prints ${name}`, Buffer.from(JSON.stringify(prints)), SYNCED)
  }

  async #printsOf(files: readonly DiskFile[]): Promise<string[]> {
    const prints: Array<string | undefined> = []
    for (const file of files) prints.push(await this.#print(file))
    return prints.filter((print) => print !== undefined)
  }

  async #print({ file, id, stamp }: DiskFile): Promise<string | undefined> {
    const key = `${id} ${stamp.sizeBytes} ${stamp.ctimeNs}`
    let digest = this.#digests.get(key)
    if (digest === undefined) {
      const known = await this.#library.known({ file, stamp }, CHUNK_BYTES)
      digest = known
        ? hash('sha256', known)
        : await digestOfChunks(createReadStream(bytesOf(file))).catch(skipUnreachable)
      if (digest === undefined) return undefined
      this.#digests.set(key, digest)
    }
    return fingerprint(file, stamp.sizeBytes, digest)
  }
}

function fingerprint(file: string, sizeBytes: number, digest: string): string {
  return `${sizeBytes} ${digest} ${sizeBytes < MIN_UNIQUE_BYTES ? basename(file) : ''}`
}

/** Empty files have no content to recognize. */
function sizesOf({ files, remembered }: Listed): number[] {
  const sizes = [...files.map(({ stamp }) => stamp.sizeBytes), ...remembered.map((print) => Number.parseInt(print, 10))]
  return sizes.filter((size) => size > 0)
}

/** @param sizes only files of these sizes are hashed */
async function filesIn(archive: string, sizes: ReadonlySet<number>): Promise<Candidate[]> {
  const [{ readTar }, { entryOf }] = await Promise.all([
    import('../archive/read-tar.ts'),
    import('../archive/inspect.ts')
  ])
  const files: Candidate[] = []
  await readTar(archive, { maxUnpackedBytes: Infinity }, async (header) => {
    const entry = entryOf(header)
    if (entry?.type !== 'file') return
    const { path: file, sizeBytes } = entry
    const print = sizes.has(sizeBytes)
      ? fingerprint(file, sizeBytes, await digestOfChunks(header.content()))
      : undefined
    files.push({ file, sizeBytes, print: async () => print })
  })
  return files
}

/** The SHA-256 of the digests of all chunks. The library has those already, so datasets need not be read again. */
async function digestOfChunks(content: AsyncIterable<Buffer>): Promise<string> {
  const whole = createHash('sha256')
  let chunk = createHash('sha256')
  let filled = 0
  for await (const piece of content)
    for (let at = 0; at < piece.length; ) {
      const part = piece.subarray(at, at + CHUNK_BYTES - filled)
      chunk.update(part)
      at += part.length
      filled = (filled + part.length) % CHUNK_BYTES
      if (filled > 0) continue
      whole.update(chunk.digest())
      chunk = createHash('sha256')
    }
  if (filled > 0) whole.update(chunk.digest())
  return whole.digest('hex')
}
