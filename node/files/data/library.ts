/**
 * The requester's data sets: files on its disk that are hashed once and read where they are. The digests are stored
 * under path, size, times and inode, so that a second run with the same set reads nothing.
 */
import { hash } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { DATASET_PATTERN } from '../../../protocol/messages/shape.ts'
import { chunksFrom } from '../blob/chunker.ts'
import { BlobError } from '../blob/errors.ts'
import {
  chunkBytesFor,
  fixedChunker,
  type Manifest,
  type ManifestChunk,
  openManifest,
  sealManifest
} from '../blob/manifest.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { hashFile, InPlaceSet, type PlacedFile } from './in-place.ts'
import { type FileStamp, type FoundFile, sameStamp, scan, stampOf } from './scan.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { given } from '../../core/given.ts'

/** Longest path of a set's root, which is part of a key in the store. */
const MAX_ROOT_BYTES = 4096

/** A data set with a name on this node. */
export interface NamedData {
  name: string
  /** Absolute path of its file or folder. */
  path: string
  addedAt: number
  /** The providers that may get it, written as for `--only`. Absent for anyone. */
  only?: string | undefined
}

/** A hashed file. `digests` is the base64 text of 32 bytes for each chunk. */
interface KnownFile extends FileStamp {
  chunkBytes: number
  digests: string
}

/** Keys of its section in the store: `name NAME`, `file PATH` and `set DIGEST ROOT`. */
export class DataLibrary {
  #section: Section
  #names = new Map<string, NamedData>()

  constructor(section: Section) {
    this.#section = section
  }

  async open(): Promise<void> {
    for await (const [key, bytes] of this.#section.iterator({ gte: 'name ', lt: 'name!' }))
      this.#names.set(key.slice('name '.length), JSON.parse(Buffer.from(bytes).toString()) as NamedData)
  }

  /** Gives a set a name and hashes it. A used name is refused, except to give its set a first rule. @throws DataError */
  async add(name: string, path: string, wallMs: number, only?: string): Promise<NamedData> {
    checkName(name)
    this.#checkFree(name, path, only)
    await this.hash(path)
    // Another request may have added a rule meanwhile.
    this.#checkFree(name, path, only)
    const named = { name, path, addedAt: this.#names.get(name)?.addedAt ?? wallMs, ...given({ only }) }
    await this.#section.put(`name ${name}`, Buffer.from(JSON.stringify(named)), SYNCED)
    this.#names.set(name, named)
    return named
  }

  #checkFree(name: string, path: string, only: string | undefined): void {
    const before = this.#names.get(name)
    if (before?.path === path && only !== undefined && (before.only ?? only) === only) return
    const rule = before?.only === undefined ? '' : ` (only ${before.only})`
    if (before !== undefined)
      throw new DataError(
        DataErrorCode.name,
        `the name ${name} is taken by ${before.path}${rule}: choose another one, or free it with \`swarm data remove ${name}\``
      )
  }

  /** Changes with the names, their paths and their rules. */
  get version(): string {
    return hash('sha256', JSON.stringify(this.names())).slice(0, 16)
  }

  /** Named sets, sorted by name. */
  names(): NamedData[] {
    return [...this.#names.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Path of a named set. @throws DataError unknown */
  path(name: string): string {
    const named = this.#names.get(name)
    if (named !== undefined) return named.path
    const known = this.names().map((each) => each.name)
    throw new DataError(
      DataErrorCode.unknown,
      `no dataset named ${name}: ${known.length === 0 ? 'there are no named datasets yet' : `known datasets are ${known.join(', ')}`}; add it with \`swarm data add ${name} PATH\`, or give its path with \`--data ${name}=PATH\``
    )
  }

  /**
   * Forgets a name, its rule and the digests of the files below its path. The files stay as they are. @throws DataError unknown
   */
  async remove(name: string): Promise<void> {
    const root = this.path(name)
    this.#names.delete(name)
    const kept = this.names().map(({ path }) => path)
    const keys: string[] = [`name ${name}`, `prints ${name}`]
    for (const file of await this.#filesBelow(root))
      if (!kept.some((other) => isBelow(file, other))) keys.push(`file ${file}`)
    await this.#section.batch(
      keys.map((key) => ({ type: 'del' as const, key })),
      SYNCED
    )
  }

  /**
   * The set at a path, as it is on the disk now. Reads only files without stored digests. @throws DataError
   * @param isResult see `scan`
   */
  async hash(root: string, isResult = false): Promise<InPlaceSet> {
    if (Buffer.byteLength(root) > MAX_ROOT_BYTES)
      throw new DataError(DataErrorCode.missing, `the path is longer than ${MAX_ROOT_BYTES} bytes: use a shorter one`)
    const found = await scan(root, false, isResult)
    const chunkBytes = chunkBytesOf(root, found)
    const files: Array<{ path: string; chunks: ManifestChunk[] }> = []
    for (const each of found) {
      const digests = await this.#digestsOf(each, chunkBytes)
      files.push({ path: each.path, chunks: chunksFrom(digests, each.stamp.sizeBytes, chunkBytes) })
    }
    const present = new Set(found.map(({ file }) => file))
    await this.#forget((await this.#filesBelow(root)).filter((file) => !present.has(file)))
    const sealed = sealManifest({ name: '', chunker: fixedChunker(chunkBytes), files })
    return this.#inPlace(root, sealed, found)
  }

  /**
   * Stores the list of a set's files. After a restart a running job goes on with these, whatever was added beside them.
   */
  async save({ root, sealed }: Pick<InPlaceSet, 'root' | 'sealed'>): Promise<void> {
    await this.#section.put(`set ${keyOf(root, sealed.digest)}`, sealed.bytes)
  }

  /** The list of files that was stored by `save`, or undefined. */
  async list(root: string, digest: Digest): Promise<Manifest | undefined> {
    const bytes = await this.#section.get(`set ${keyOf(root, digest)}`)
    return bytes === undefined ? undefined : openManifest(bytes, digest)
  }

  /** The list of a model's files, if one was stored by `save` for this address with its commit. */
  async listAt(address: string): Promise<Manifest | undefined> {
    for await (const key of this.#section.keys({ gte: 'set ', lt: 'set!' })) {
      const [, digest = '', ...root] = key.split(' ')
      if (root.join(' ') === address) return await this.list(address, digest)
    }
    return undefined
  }

  /**
   * A set whose list was stored by `save`, or undefined. Reads no file, since each chunk is verified when it is sent.
   */
  async saved(root: string, digest: Digest): Promise<InPlaceSet | undefined> {
    const sealed = await this.list(root, digest)
    return sealed && (await this.placed(root, sealed))
  }

  /** The files of an earlier `hash`, whatever was added beside them. */
  async placed(root: string, sealed: Manifest): Promise<InPlaceSet> {
    return this.#inPlace(root, sealed, await filesAt(root, sealed))
  }

  /** The first file of an earlier `hash` that is gone or has other content. Reads only files without stored digests. */
  async firstChanged(root: string, sealed: Manifest): Promise<string | undefined> {
    checkGranted(root)
    const chunkBytes = chunkBytesFor(sealed.files)
    const placed = await filesAt(root, sealed).catch(() => undefined)
    if (placed === undefined) return root
    for (const [at, { sizeBytes, firstChunk, chunkCount }] of sealed.files.entries()) {
      const { file } = placed[at]!
      const stats = await stat(file, { bigint: true }).catch(() => undefined)
      if (stats?.isFile() !== true || Number(stats.size) !== sizeBytes) return file
      const digests = await this.#digestsOf({ file, stamp: stampOf(stats) }, chunkBytes)
      const expected = sealed.chunks.slice(firstChunk, firstChunk + chunkCount).map(({ sha256 }) => sha256)
      if (Buffer.from(digests).toString('hex') !== expected.join('')) return file
    }
    return undefined
  }

  /**
   * Deletes the stored lists of all sets but these.
   * @param needed keys made by `keyOf`
   */
  async prune(needed: ReadonlySet<string>): Promise<void> {
    const keys = await this.#section.keys({ gte: 'set ', lt: 'set!' }).all()
    const gone = keys.filter((key) => !needed.has(key.slice('set '.length)))
    await this.#section.batch(gone.map((key) => ({ type: 'del' as const, key })))
  }

  /** Size of a set on the disk, without reading its files. `unread` is the number of files that are new or changed. */
  async inspect(root: string): Promise<{ sizeBytes: number; files: number; unread: number }> {
    const found = await scan(root)
    const chunkBytes = chunkBytesOf(root, found)
    let unread = 0
    for (const each of found) if ((await this.known(each, chunkBytes)) === undefined) unread += 1
    return { sizeBytes: found.reduce((sum, { stamp }) => sum + stamp.sizeBytes, 0), files: found.length, unread }
  }

  #inPlace(root: string, sealed: Manifest, files: readonly PlacedFile[]): InPlaceSet {
    return new InPlaceSet(root, sealed, files, async (file) => await this.#forget([file]))
  }

  /** The digests of a file's chunks. Reads the file only if it is new or has changed. */
  async #digestsOf({ file, stamp }: Omit<FoundFile, 'path'>, chunkBytes: number): Promise<Uint8Array> {
    const known = await this.known({ file, stamp }, chunkBytes)
    if (known !== undefined) return known
    const digests = await hashFile(file, stamp, chunkBytes)
    const record: KnownFile = { ...stamp, chunkBytes, digests: Buffer.from(digests).toString('base64') }
    await this.#section.put(`file ${file}`, Buffer.from(JSON.stringify(record)))
    return digests
  }

  /** The stored digests of a file's chunks, unless it has changed. */
  async known({ file, stamp }: Omit<FoundFile, 'path'>, chunkBytes: number): Promise<Uint8Array | undefined> {
    const bytes = await this.#section.get(`file ${file}`)
    if (bytes === undefined) return undefined
    const known = JSON.parse(Buffer.from(bytes).toString()) as KnownFile
    return sameStamp(known, stamp) && known.chunkBytes === chunkBytes
      ? new Uint8Array(Buffer.from(known.digests, 'base64'))
      : undefined
  }

  async #forget(files: readonly string[]): Promise<void> {
    if (files.length > 0)
      await this.#section.batch(files.map((file) => ({ type: 'del' as const, key: `file ${file}` })))
  }

  async #filesBelow(root: string): Promise<string[]> {
    const files: string[] = []
    for await (const key of this.#section.keys({ gte: `file ${root}`, lt: `file ${root}0` })) {
      const file = key.slice('file '.length)
      if (isBelow(file, root)) files.push(file)
    }
    return files
  }
}

/** Where the files of a manifest are on this disk. */
async function filesAt(root: string, { files }: Manifest): Promise<PlacedFile[]> {
  const isDirectory = (await stat(root)).isDirectory()
  return files.map(({ path }) => ({ file: isDirectory ? join(root, path) : root }))
}

/** Key for a set at a path. */
export function keyOf(root: string, digest: Digest): string {
  return `${digest} ${root}`
}

/** Throws `DataError` unless the name can be a folder's name in a sandbox. */
export function checkName(name: string): void {
  if (DATASET_PATTERN.test(name)) return
  throw new DataError(
    DataErrorCode.name,
    `'${name}' is not a valid dataset name: use 1 to 32 letters, digits, dots, dashes or underscores, starting with a letter or digit`
  )
}

/** Chunk size for a set. @throws DataError too-large if no manifest can list all its chunks */
function chunkBytesOf(root: string, found: readonly FoundFile[]): number {
  try {
    return chunkBytesFor(found.map(({ path, stamp }) => ({ path, sizeBytes: stamp.sizeBytes })))
  } catch (cause) {
    if (!(cause instanceof BlobError)) throw cause
    throw new DataError(DataErrorCode.tooLarge, `${root}: ${cause.message}`, { cause })
  }
}

export function isBelow(file: string, root: string): boolean {
  return file === root || file.startsWith(root.endsWith('/') ? root : `${root}/`)
}

/** Whether one path is, or contains, the other. */
export function overlap(a: string, b: string): boolean {
  return isBelow(a, b) || isBelow(b, a)
}
