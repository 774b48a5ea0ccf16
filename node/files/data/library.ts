/**
 * The requester's datasets: local files that are hashed once and served in place. Digests are cached by path, size,
 * timestamps and inode, so a second run with the same dataset rehashes only files that had just been written.
 */
import { hash } from 'node:crypto'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { DATASET_PATTERN } from '../../../protocol/messages/shape.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { Finding } from '../archive/secret-search.ts'
import { chunksFrom } from '../blob/chunker.ts'
import { BlobError } from '../blob/errors.ts'
import { isSmall } from '../blob/file-io.ts'
import {
  chunkBytesFor,
  fixedChunker,
  lazyManifest,
  type PackedManifest,
  type Manifest,
  type ManifestChunk,
  type ManifestFile,
  decodeBlobManifest,
  encodeBlobManifest
} from '../blob/manifest.ts'
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import { MAX_COPY_BYTES } from './dataset-copies.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { FileRecords, type StampedFile } from './file-records.ts'
import { InPlaceSet, type PlacedFile } from './in-place.ts'
import { type FoundFile, type FoundTree, isSettledStamp, scan, scanTree, stampOf, stampOfTree } from './scan.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import { omitUndefined } from '../../core/given.ts'

/** The maximum length of a dataset's root path, which is part of a key in the store. */
const MAX_ROOT_BYTES = 4096
const MAX_RECENT_SETS = 1000
/** Each keeps a manifest of a few MiB in memory. */
const MAX_LARGE_TREES = 2
const MIN_LARGE_TREE_FILES = 1000

/** A data set with a name on this node. */
export interface NamedData {
  name: string
  /** Absolute path of its file or folder. */
  path: string
  addedAt: number
  /** The dataset's rule: the providers that may receive it, in `--only` syntax. Absent if unrestricted. */
  only?: string | undefined
}

interface HashedTree {
  /** See `stampOfTree`. */
  stamp: string
  manifest: PackedManifest
  findings: Finding[]
}

/**
 * The named datasets and the digest cache. Its section of the node's key-value store has the keys `name NAME`, `file
 * PATH` and `set DIGEST ROOT`.
 */
export class DataLibrary {
  readonly now: () => number
  #section: Section
  readonly #records: FileRecords
  #names = new Map<string, NamedData>()
  /** Of the sets that were hashed last, by `keyOf`. */
  readonly #findings = new RecentMap<string, Finding[]>(MAX_RECENT_SETS)

  /** The warnings of the latest scan, by root. */
  readonly #leftOut = new RecentMap<string, string[]>(MAX_RECENT_SETS)

  /** The latest datasets of many files, by root. While one is unchanged, its files need not be looked up one by one. */
  readonly #largeTrees = new RecentMap<string, HashedTree>(MAX_LARGE_TREES)

  constructor(section: Section, now: () => number = Date.now) {
    this.now = now
    this.#section = section
    this.#records = new FileRecords(section, now)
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
    this.#largeTrees.clear()
    const remainingRoots = this.names().map(({ path }) => path)
    const keys: string[] = [`name ${name}`, `prints ${name}`]
    for (const file of await this.#records.filesBelow(
      root,
      (each) => !remainingRoots.some((other) => isWithin(each, other))
    ))
      keys.push(`file ${file}`)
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
    const tree = await scanTree(root, false, isResult, except)
    this.#leftOut.set(root, tree.leftOut)
    if (tree.files.length < MIN_LARGE_TREE_FILES) return await this.#hashTree(root, tree)
    const stamp = stampOfTree(tree)
    const known = this.#largeTrees.get(root)
    if (known?.stamp === stamp) {
      const manifest = lazyManifest(known.manifest)
      this.#findings.set(keyOf(root, manifest.digest), known.findings)
      return this.#inPlace(
        root,
        manifest,
        tree.files.map(({ file, isLocal }) => ({ file, isLocal }))
      )
    }
    const nowAt = this.now()
    const set = await this.#hashTree(root, tree)
    if (!tree.files.every((found) => isSettledStamp(found.stamp, nowAt))) return set
    const { digest, bytes, name, sizeBytes } = set.sealed
    const findings = this.#findings.get(keyOf(root, digest))!
    this.#largeTrees.set(root, { stamp, manifest: { digest, bytes, name, sizeBytes }, findings })
    return set
  }

  /** One warning for each credential file that the last `hash` of this path has left out. */
  leftOutOf(root: string): string[] | undefined {
    return this.#leftOut.get(root)
  }

  async #hashTree(root: string, { files: scannedFiles, entries }: FoundTree): Promise<InPlaceSet> {
    const chunkBytes = chunkBytesOf(root, scannedFiles)
    // A small dataset is copied as it is read, with no receiver to verify it.
    const isLarge = sizeOf(scannedFiles) > MAX_COPY_BYTES
    const files: Array<{ path: string; chunks: ManifestChunk[] }> = []
    const placed: PlacedFile[] = []
    const findings: Finding[] = []
    for await (const { found, record, wasRead } of this.#records.hashed(scannedFiles, chunkBytes)) {
      const { path, file, stamp, attributes, isLocal } = found
      files.push({ path, chunks: chunksFrom(digestBytes(record.digests), stamp.sizeBytes, chunkBytes), ...attributes })
      // Stored digests are checked when they are served, so that wrong ones are dropped.
      placed.push({ file, isLocal, hashedAs: wasRead && isLarge && !isSmall(stamp.sizeBytes) ? stamp : undefined })
      if (record.secrets !== undefined) findings.push({ ...record.secrets, file })
    }
    const present = new Set(scannedFiles.map(({ file }) => file))
    await this.#forgetDigests(await this.#records.filesBelow(root, (file) => !present.has(file)))
    const manifest = encodeBlobManifest({ name: '', chunker: fixedChunker(chunkBytes), files, entries })
    this.#findings.set(keyOf(root, manifest.digest), findings)
    return this.#inPlace(root, manifest, placed)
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
    const files: Array<StampedFile & { listed: ManifestFile }> = []
    for (const [at, { file }] of locations.entries()) {
      const listed = manifest.files[at]!
      const stats = await stat(file, { bigint: true }).catch(() => undefined)
      if (stats?.isFile() !== true || Number(stats.size) !== listed.sizeBytes) return file
      files.push({ file, stamp: stampOf(stats), listed })
    }
    for await (const { found, record } of this.#records.hashed(files, chunkBytes)) {
      const { firstChunk, chunkCount } = found.listed
      const expected = manifest.chunks.slice(firstChunk, firstChunk + chunkCount).map(({ sha256 }) => sha256)
      if (Buffer.from(record.digests, 'base64').toString('hex') !== expected.join('')) return found.file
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
    let unread = 0
    for await (const { record } of this.#records.stored(scannedFiles, chunkBytes)) if (record === undefined) unread += 1
    return { sizeBytes: sizeOf(scannedFiles), files: scannedFiles.length, unread }
  }

  #inPlace(root: string, manifest: Manifest, files: readonly PlacedFile[]): InPlaceSet {
    return new InPlaceSet(root, manifest, files, async (file) => await this.#forgetDigests([file]))
  }

  /** The cached digests of a file's chunks, or undefined if the file is new or may have changed. */
  async cachedDigests(found: StampedFile, chunkBytes: number): Promise<Uint8Array | undefined> {
    const record = await this.#records.get(found, chunkBytes)
    return record?.isSettled === true ? digestBytes(record.digests) : undefined
  }

  async #forgetDigests(files: readonly string[]): Promise<void> {
    if (files.length === 0) return
    this.#largeTrees.clear()
    await this.#records.forget(files)
  }
}

function sizeOf(files: readonly StampedFile[]): number {
  return files.reduce((sum, { stamp }) => sum + stamp.sizeBytes, 0)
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
