/**
 * The requester's datasets: local files that are hashed once and served in place. Digests are cached by path, size,
 * timestamps and inode, so a second run with the same dataset rehashes nothing.
 */
import { hash } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { DATASET_PATTERN } from '../../../protocol/messages/shape.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { createAdaptiveFileCall } from '../../core/disk/file-calls.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { type Finding, SEARCH_VERSION, SecretSearch, type Secrets } from '../archive/secret-search.ts'
import { chunksFrom } from '../blob/chunker.ts'
import { BlobError } from '../blob/errors.ts'
import {
  chunkBytesFor,
  fixedChunker,
  type Manifest,
  type ManifestChunk,
  decodeBlobManifest,
  encodeBlobManifest
} from '../blob/manifest.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { hashFile, InPlaceSet, type PlacedFile } from './in-place.ts'
import { type FileStamp, type FoundFile, sameStamp, scan, scanTree, stampOf } from './scan.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { omitUndefined } from '../../core/given.ts'

/** The maximum length of a dataset's root path, which is part of a key in the store. */
const MAX_ROOT_BYTES = 4096
const MAX_RECENT_SETS = 1000
/** The store is read and written for this many files at a time. */
const BATCH_FILES = 1000
/** Digests are stored after this much reading, so that a restart does not lose them. */
const MAX_UNSAVED_BYTES = 64 * 2 ** 20

/** A data set with a name on this node. */
export interface NamedData {
  name: string
  /** Absolute path of its file or folder. */
  path: string
  addedAt: number
  /** The dataset's rule: the providers that may receive it, in `--only` syntax. Absent if unrestricted. */
  only?: string | undefined
}

/** A hashed file. `digests` is the base64 text of 32 bytes for each chunk. */
interface HashedFile extends FileStamp {
  chunkBytes: number
  digests: string
  /** The `SEARCH_VERSION` of `secrets`. A file with another one is read again. */
  searchedWith?: string
  secrets?: Secrets | undefined
}

type StampedFile = Pick<FoundFile, 'file' | 'stamp'>

/**
 * The named datasets and the digest cache. Its section of the node's key-value store has the keys `name NAME`, `file
 * PATH` and `set DIGEST ROOT`.
 */
export class DataLibrary {
  #section: Section
  #names = new Map<string, NamedData>()
  /** Of the sets that were hashed last, by `keyOf`. */
  readonly #findings = new RecentMap<string, Finding[]>(MAX_RECENT_SETS)

  constructor(section: Section) {
    this.#section = section
  }

  async open(): Promise<void> {
    for await (const [key, bytes] of this.#section.iterator({ gte: 'name ', lt: 'name!' }))
      this.#names.set(key.slice('name '.length), storedJson<NamedData>(bytes))
  }

  /**
   * Names and hashes a dataset. Rejects a name that is taken, except to add an `--only` rule to a dataset that has
   * none.
   * @throws DataError
   */
  async add(name: string, path: string, wallMs: number, only?: string): Promise<NamedData> {
    checkName(name)
    this.#checkNameAvailable(name, path, only)
    await this.hash(path)
    // Another request may have added a rule meanwhile.
    this.#checkNameAvailable(name, path, only)
    const named = { name, path, addedAt: this.#names.get(name)?.addedAt ?? wallMs, ...omitUndefined({ only }) }
    await this.#section.put(`name ${name}`, Buffer.from(JSON.stringify(named)), SYNCED)
    this.#names.set(name, named)
    return named
  }

  #checkNameAvailable(name: string, path: string, only: string | undefined): void {
    const existing = this.#names.get(name)
    if (existing?.path === path && only !== undefined && (existing.only ?? only) === only) return
    const rule = existing?.only === undefined ? '' : ` (only ${existing.only})`
    if (existing !== undefined)
      throw new DataError(
        DataErrorCode.name,
        `the name ${name} is taken by ${existing.path}${rule}: choose another one, or free it with \`swarm data remove ${name}\``
      )
  }

  /** A hash of all names, paths and rules. */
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
    const knownNames = this.names().map((each) => each.name)
    throw new DataError(
      DataErrorCode.unknown,
      `no dataset named ${name}: ${knownNames.length === 0 ? 'there are no named datasets yet' : `known datasets are ${knownNames.join(', ')}`}; add it with \`swarm data add ${name} PATH\`, or give its path with \`--data ${name}=PATH\``
    )
  }

  /**
   * Removes a name, its rule and the cached digests of the files under its path. The files are not deleted.
   * @throws DataError unknown
   */
  async remove(name: string): Promise<void> {
    const root = this.path(name)
    this.#names.delete(name)
    const remainingRoots = this.names().map(({ path }) => path)
    const keys: string[] = [`name ${name}`, `prints ${name}`]
    for (const file of await this.#filesBelow(root))
      if (!remainingRoots.some((other) => isWithin(file, other))) keys.push(`file ${file}`)
    await this.#section.batch(
      keys.map((key) => ({ type: 'del' as const, key })),
      SYNCED
    )
  }

  /**
   * Hashes the current contents of a path. Reads only files without cached digests.
   * @param isResult whether it is a job's result, see `scan`
   * @throws DataError
   */
  async hash(root: string, isResult = false, except?: readonly string[]): Promise<InPlaceSet> {
    if (Buffer.byteLength(root) > MAX_ROOT_BYTES)
      throw new DataError(DataErrorCode.missing, `the path is longer than ${MAX_ROOT_BYTES} bytes: use a shorter one`)
    const { files: scannedFiles, entries } = await scanTree(root, false, isResult, except)
    const chunkBytes = chunkBytesOf(root, scannedFiles)
    const files: Array<{ path: string; chunks: ManifestChunk[] }> = []
    const findings: Finding[] = []
    const records = await this.#hashed(scannedFiles, chunkBytes)
    for (const [at, scanned] of scannedFiles.entries()) {
      const { digests, secrets } = records[at]!
      const chunks = chunksFrom(digestBytes(digests), scanned.stamp.sizeBytes, chunkBytes)
      files.push({ path: scanned.path, chunks, ...scanned.attributes })
      if (secrets !== undefined) findings.push({ ...secrets, file: scanned.file })
    }
    const present = new Set(scannedFiles.map(({ file }) => file))
    await this.#forgetDigests((await this.#filesBelow(root)).filter((file) => !present.has(file)))
    const manifest = encodeBlobManifest({ name: '', chunker: fixedChunker(chunkBytes), files, entries })
    this.#findings.set(keyOf(root, manifest.digest), findings)
    return this.#inPlace(root, manifest, scannedFiles)
  }

  /**
   * The known secrets in a dataset, which are found while it is hashed.
   * @param digest that of its manifest, if it was just hashed
   * @throws DataError
   */
  async secretsIn(root: string, digest: Digest = '', except?: readonly string[]): Promise<Finding[]> {
    const known = this.#findings.get(keyOf(root, digest))
    if (known !== undefined) return known
    const { sealed } = await this.hash(root, false, except)
    return await this.secretsIn(root, sealed.digest, except)
  }

  /**
   * Stores a dataset's manifest, so that after a restart a running job continues with the same files, even if others
   * were added.
   */
  async save({ root, sealed }: Pick<InPlaceSet, 'root' | 'sealed'>): Promise<void> {
    await this.#section.put(`set ${keyOf(root, sealed.digest)}`, sealed.bytes)
  }

  /** Returns the manifest stored by `save`, or undefined. */
  async list(root: string, digest: Digest): Promise<Manifest | undefined> {
    const bytes = await this.#section.get(`set ${keyOf(root, digest)}`)
    return bytes === undefined ? undefined : decodeBlobManifest(bytes, digest)
  }

  /** Returns the manifest stored by `save` for a model address with a commit, or undefined. */
  async savedManifestAt(address: string): Promise<Manifest | undefined> {
    for await (const key of this.#section.keys({ gte: 'set ', lt: 'set!' })) {
      const [, digest = '', ...root] = key.split(' ')
      if (root.join(' ') === address) return await this.list(address, digest)
    }
    return undefined
  }

  /**
   * Opens a dataset from the manifest stored by `save`, or returns undefined. Reads no files, since each chunk is
   * verified when it is sent.
   */
  async openSaved(root: string, digest: Digest): Promise<InPlaceSet | undefined> {
    const manifest = await this.list(root, digest)
    return manifest && (await this.openFromManifest(root, manifest))
  }

  /** Opens a dataset from an earlier manifest, ignoring files added since. */
  async openFromManifest(root: string, manifest: Manifest): Promise<InPlaceSet> {
    return this.#inPlace(root, manifest, await locateFiles(root, manifest))
  }

  /**
   * Returns the first file of an earlier manifest that is missing or modified. Reads only files without cached digests.
   */
  async firstChanged(root: string, manifest: Manifest): Promise<string | undefined> {
    checkGranted(root)
    const chunkBytes = chunkBytesFor(manifest.files)
    const locations = await locateFiles(root, manifest).catch(() => undefined)
    if (locations === undefined) return root
    const fsCall = createAdaptiveFileCall()
    const files: StampedFile[] = []
    for (const [at, { file }] of locations.entries()) {
      const stats = await fsCall('stat', file, { bigint: true }).catch(() => undefined)
      if (stats?.isFile() !== true || Number(stats.size) !== manifest.files[at]!.sizeBytes) return file
      files.push({ file, stamp: stampOf(stats) })
    }
    const records = await this.#hashed(files, chunkBytes)
    for (const [at, { firstChunk, chunkCount }] of manifest.files.entries()) {
      const expected = manifest.chunks.slice(firstChunk, firstChunk + chunkCount).map(({ sha256 }) => sha256)
      if (Buffer.from(records[at]!.digests, 'base64').toString('hex') !== expected.join('')) return files[at]!.file
    }
    return undefined
  }

  /**
   * Deletes all stored manifests except the needed ones.
   * @param needed keys made by `keyOf`
   */
  async prune(needed: ReadonlySet<string>): Promise<void> {
    const keys = await this.#section.keys({ gte: 'set ', lt: 'set!' }).all()
    const staleKeys = keys.filter((key) => !needed.has(key.slice('set '.length)))
    await this.#section.batch(staleKeys.map((key) => ({ type: 'del' as const, key })))
  }

  /** Size of a set on the disk, without reading its files. `unread` is the number of files that are new or changed. */
  async inspect(root: string): Promise<{ sizeBytes: number; files: number; unread: number }> {
    const scannedFiles = await scan(root)
    const chunkBytes = chunkBytesOf(root, scannedFiles)
    const unread = (await this.#cached(scannedFiles, chunkBytes)).filter((record) => record === undefined).length
    return {
      sizeBytes: scannedFiles.reduce((sum, { stamp }) => sum + stamp.sizeBytes, 0),
      files: scannedFiles.length,
      unread
    }
  }

  #inPlace(root: string, manifest: Manifest, files: readonly PlacedFile[]): InPlaceSet {
    return new InPlaceSet(root, manifest, files, async (file) => await this.#forgetDigests([file]))
  }

  /** The record of each file. Reads only those that are new or have changed. */
  async #hashed(files: readonly StampedFile[], chunkBytes: number): Promise<HashedFile[]> {
    const cached = await this.#cached(files, chunkBytes)
    const records: HashedFile[] = []
    const unsaved: Array<{ type: 'put'; key: string; value: Buffer }> = []
    let unsavedBytes = 0
    try {
      for (const [at, stamped] of files.entries()) {
        const known = cached[at]
        const record = known?.searchedWith === SEARCH_VERSION ? known : await readRecord(stamped, chunkBytes)
        records.push(record)
        if (record === known) continue
        unsaved.push({ type: 'put', key: `file ${stamped.file}`, value: Buffer.from(JSON.stringify(record)) })
        unsavedBytes += record.sizeBytes
        if (unsaved.length < BATCH_FILES && unsavedBytes < MAX_UNSAVED_BYTES) continue
        await this.#section.batch(unsaved.splice(0))
        unsavedBytes = 0
      }
    } finally {
      await this.#section.batch(unsaved)
    }
    return records
  }

  /** The cached digests of a file's chunks, or undefined if the file is new or has changed. */
  async cachedDigests(found: StampedFile, chunkBytes: number): Promise<Uint8Array | undefined> {
    const [cached] = await this.#cached([found], chunkBytes)
    return cached && digestBytes(cached.digests)
  }

  /** The stored record of each file, unless the file has changed. */
  async #cached(files: readonly StampedFile[], chunkBytes: number): Promise<Array<HashedFile | undefined>> {
    const records: Array<HashedFile | undefined> = []
    for (let start = 0; start < files.length; start += BATCH_FILES) {
      const batch = files.slice(start, start + BATCH_FILES)
      const stored = await this.#section.getMany(batch.map(({ file }) => `file ${file}`))
      for (const [at, { stamp }] of batch.entries()) {
        const bytes = stored[at]
        const record = bytes && storedJson<HashedFile>(bytes)
        records.push(record && sameStamp(record, stamp) && record.chunkBytes === chunkBytes ? record : undefined)
      }
    }
    return records
  }

  async #forgetDigests(files: readonly string[]): Promise<void> {
    if (files.length > 0)
      await this.#section.batch(files.map((file) => ({ type: 'del' as const, key: `file ${file}` })))
  }

  async #filesBelow(root: string): Promise<string[]> {
    const keys = await this.#section.keys({ gte: `file ${root}`, lt: `file ${root}0` }).all()
    return keys.map((key) => key.slice('file '.length)).filter((file) => isWithin(file, root))
  }
}

/** Hashes a file, and searches it for secrets. */
async function readRecord({ file, stamp }: StampedFile, chunkBytes: number): Promise<HashedFile> {
  const search = new SecretSearch()
  const digests = Buffer.from(await hashFile(file, stamp, chunkBytes, (chunk) => search.add(chunk))).toString('base64')
  return { ...stamp, chunkBytes, digests, searchedWith: SEARCH_VERSION, secrets: search.secrets }
}

function digestBytes(base64: string): Uint8Array {
  return Buffer.from(base64, 'base64')
}

/** The local paths of a manifest's files. */
async function locateFiles(root: string, { files }: Manifest): Promise<PlacedFile[]> {
  const isDirectory = (await stat(root)).isDirectory()
  return files.map(({ path }) => ({ file: isDirectory ? join(root, path) : root }))
}

/** The store key for one version of the dataset at `root`. */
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
function chunkBytesOf(root: string, scannedFiles: readonly FoundFile[]): number {
  try {
    return chunkBytesFor(scannedFiles.map(({ path, stamp }) => ({ path, sizeBytes: stamp.sizeBytes })))
  } catch (cause) {
    if (!(cause instanceof BlobError)) throw cause
    throw new DataError(DataErrorCode.tooLarge, `${root}: ${cause.message}`, { cause })
  }
}
