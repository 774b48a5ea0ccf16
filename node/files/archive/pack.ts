/**
 * Packs a folder as tar + zstd, named by its SHA-256. This hash depends on modification times, unlike
 * `digestOfContent`. Entries are compressed in small independent groups. If little has changed since the last archive
 * that was written in full (the base), only a patch with the new groups is written.
 */
import { randomUUID } from 'node:crypto'
import { link, mkdir, open, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob } from '../../../protocol/messages/messages.ts'
import type { Included } from './include/included.ts'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { EarlySync } from '../../core/disk/early-sync.ts'
import { digestOfFile, writeAll } from '../../core/disk/file-bytes.ts'
import { digestOfGroups } from './patch/archive-digest.ts'
import { shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { archiveBytesOf, groupListOf, lengthOf } from './patch/group-list.ts'
import { ARCHIVE_LIMITS, type ArchiveLimits, formatMib, limitsFor } from './limits.ts'
import { BaseArchive, CachedArchive, GroupFile, type PackCache, type PackedGroup } from './pack-cache.ts'
import { clearlyExceeds, GroupPacker } from './pack-groups.ts'
import { appendRuns } from './patch/patch-file.ts'
import { FRAME_END, FRAME_START } from './segments.ts'
import { type SelectedEntry, type Selection, selectEntries } from './select.ts'
import { ChangedError, type WrittenFiles } from './write-tar.ts'
import { type Finding, secretsOfCommit } from './secret-search.ts'
import { type Repository, uploadRoot } from './upload-root.ts'

export interface PackedArchive {
  /** Absolute path, `<into>/<sha256>.tar.zst`. The file is not written if `parts` is set. */
  file: string
  /** SHA-256 of the file, as lower-case hex digits. */
  sha256: string
  sizeBytes: number
  /** Number of files, without folders and links. */
  files: number
  /**
   * One message for each skipped entry: sockets, pipes, devices, files that may contain secrets, and files that changed
   * during packing.
   */
  leftOut: string[]
  /** Warnings about the uploaded content, such as the project's absolute path in a file. */
  uploadWarnings?: string[] | undefined
  /** The files with known secrets, if there are any. */
  secrets?: Finding[] | undefined
  /** Set for a large archive if `mayPatch` is true. See `group-list.ts`. */
  groupList?: Buffer
  /**
   * Set if `mayPatch` is true and little has changed: the files in `into` from which `patch-file.ts` assembles the
   * archive.
   */
  parts?: Record<'base' | 'patch', Blob & { file: string }>
}

export interface PackOptions extends Partial<Pick<ArchiveLimits, 'maxBytes' | 'maxEntries'>> {
  /** The output folder, created if needed. It may be inside the packed folder only if it is ignored there. */
  into: string
  included?: Included
  /** Absolute paths that are never packed. */
  without?: readonly string[]
  /** Additional folders, whose files are added at the root of the archive. */
  alsoFrom?: readonly string[] | undefined
  /** Packs the repository around the folder instead, with a `.git` of its own. */
  repository?: Repository | undefined
  /** Whether the user chose the folder, rather than the node creating it. See `SelectOptions`. */
  isOwn?: boolean
  /** Speeds up repacking the same folder. It does not affect the result. */
  cache?: PackCache
  /** Whether the caller can use `parts` in place of `file`. */
  mayPatch?: boolean
  signal?: AbortSignal
}

const WRITE_BYTES = 1 << 20

/** Smaller archives are not patched: they are written and verified in a few milliseconds. */
const MIN_BASE_BYTES = 1 << 20
/** Larger archives are not patched: assembling one could exceed the provider's timeout for the first bytes. */
const MAX_BASE_BYTES = 1 << 30
/**
 * Once more than this fraction of the base was added or removed, the archive is written in full and becomes the new
 * base.
 */
const MAX_CHANGED_SHARE = 1 / 8

/** The maximum number of attempts to pack a folder whose files change while they are read. */
const MAX_TRIES = 3

/**
 * Packs a folder, excluding paths ignored by git's rules and `.swarmignore`. Leaves no file behind on failure.
 * @param dir '' for an archive without any files
 * @throws ArchiveError source, unsafe, tooLarge, diskFull
 */
export async function packDirectory(dir: string, options: PackOptions): Promise<PackedArchive> {
  for (let tries = 1; ; tries++) {
    try {
      return await packOnce(uploadRoot(dir, options), options)
    } catch (error) {
      // A damaged cache is worth a retry, because the next attempt runs without the cached archive.
      const isDamaged = error instanceof ArchiveError && error.code === ArchiveErrorCode.damaged
      if (!(error instanceof ChangedError || isDamaged) || tries === MAX_TRIES) throw error
    }
  }
}

async function packOnce(dir: string, options: PackOptions): Promise<PackedArchive> {
  const {
    into,
    without,
    alsoFrom = [],
    repository,
    isOwn,
    cache,
    signal,
    maxBytes = ARCHIVE_LIMITS.maxBytes,
    maxEntries = ARCHIVE_LIMITS.maxEntries
  } = options
  const { entries, leftOut, warnings }: Selection =
    dir === ''
      ? { entries: [], leftOut: [], warnings: [], outerLinks: [] }
      : await selectEntries(dir, { maxEntries, without, isOwn, signal, repository, included: options.included })
  await checkSelectedSize(dir, entries, maxBytes)
  using earlier = cache?.take(dir)
  const partial = join(into, `.partial-${randomUUID()}`)
  const gitParent = `${partial}-git`
  const written: WrittenFiles = { files: 0, bytes: 0, leftOut }
  const packer = new GroupPacker(written, earlier, cache?.now() ?? 0, isOwn !== false)
  try {
    await mkdir(into, { recursive: true })
    async function* source(): AsyncGenerator<Buffer> {
      if (repository !== undefined) {
        const { writeGitFolder } = await import('./git/git-folder.ts')
        const git = await writeGitFolder(gitParent, repository, { dir, entries, maxEntries })
        warnings.push(...git.warnings)
        yield* packer.pack(gitParent, git.entries)
        // The user is told the number of her own files.
        written.files = 0
      }
      for (const folder of alsoFrom) {
        const { entries: extraEntries } = await selectEntries(folder, { maxEntries, isOwn: false })
        yield* packer.pack(folder, extraEntries)
      }
      yield* packer.pack(dir, entries)
    }
    const checkSize = (packedBytes: number): void => {
      if (packedBytes > maxBytes) throw tooLargeError(dir, entries, maxBytes)
    }
    await write(source(), partial, signal, checkSize)
    const sizeBytes = archiveBytesOf(packer.groups)
    checkSize(sizeBytes)
    checkUnpackedSize(dir, entries, written.bytes, sizeBytes)
    const stored = await store({ dir, partial, groups: packer.groups, sizeBytes, earlier }, options)
    const found = packer.groups.flatMap((group) => group.found ?? [])
    const secrets = [...found.flatMap((each) => each.secrets), ...secretsOfCommit(dir, repository)]
    return {
      ...stored,
      files: written.files,
      leftOut,
      ...(secrets.length > 0 && { secrets }),
      ...(warnings.length > 0 && { uploadWarnings: warnings })
    }
  } catch (cause) {
    throw isDiskFull(cause) ? diskFullError(into, cause) : cause
  } finally {
    for (const file of [partial, `${partial}-whole`, gitParent]) await rm(file, { recursive: true, force: true })
  }
}

/**
 * Refuses a selection that is clearly too large, without reading all of it.
 * @throws ArchiveError tooLarge
 */
export async function checkSelectedSize(dir: string, entries: SelectedEntry[], maxBytes: number): Promise<void> {
  if (await clearlyExceeds(dir, entries, maxBytes)) throw tooLargeError(dir, entries, maxBytes)
  const selectedBytes = entries.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  checkUnpackedSize(dir, entries, selectedBytes, maxBytes)
}

function checkUnpackedSize(dir: string, entries: SelectedEntry[], unpackedBytes: number, packedBytes: number): void {
  const { maxUnpackedBytes } = limitsFor(packedBytes)
  if (unpackedBytes > maxUnpackedBytes) throw tooLargeError(dir, entries, maxUnpackedBytes, 'unpacks')
}

interface PackedGroups {
  dir: string
  /** An archive of the groups that are not in the base. */
  partial: string
  groups: PackedGroup[]
  sizeBytes: number
  /** The cached previous archive of this folder. */
  earlier: CachedArchive | undefined
}

/** Stores the archive, as a patch or in full, and adds it to the cache. */
async function store(
  { dir, partial, groups, sizeBytes, earlier }: PackedGroups,
  { into, cache, mayPatch = false, signal }: PackOptions
): Promise<Pick<PackedArchive, 'file' | 'sha256' | 'sizeBytes' | 'groupList' | 'parts'>> {
  using newGroupsFile = new GroupFile(partial)
  const base = earlier?.base
  const read = (group: PackedGroup): Iterable<Buffer> =>
    (group.isInBase ? (base as GroupFile) : newGroupsFile).read(group)
  const digest = await digestOfGroups(groups, read, earlier?.digest)
  const blob = { sha256: digest.sha256, sizeBytes }
  const file = join(into, `${blob.sha256}.tar.zst`)
  const isLarge = sizeBytes >= MIN_BASE_BYTES
  const archive = { file, ...blob, ...(mayPatch && isLarge && { groupList: groupListOf(groups) }) }

  const parts = mayPatch && base !== undefined ? await storeAsPatch(partial, groups, base, into) : undefined
  if (parts !== undefined && earlier !== undefined) {
    cache?.put(dir, new CachedArchive(groups, { digest, base, patch: new GroupFile(parts.patch.file) }))
    earlier.base = undefined
    return { ...archive, parts }
  }

  const fullArchivePath = groups.some(({ isInBase }) => isInBase) ? `${partial}-whole` : partial
  function* blocks(): Generator<Buffer> {
    for (const group of groups) yield* read(group)
  }
  if (fullArchivePath !== partial) await write(blocks(), fullArchivePath, signal)
  await rename(fullArchivePath, file)
  if (dir === '' || cache === undefined) return archive
  let at = FRAME_START.length
  for (const group of groups) {
    Object.assign(group, { isInBase: true, at })
    at += group.length
  }
  const newBase = new BaseArchive(file, blob, isLarge && sizeBytes <= MAX_BASE_BYTES ? cache.linkDir : undefined)
  cache.put(dir, new CachedArchive(groups, { digest, base: newBase, patch: undefined }))
  return archive
}

/** Stores the archive as a patch. Returns undefined if too much has changed, or if the base cannot be hard-linked. */
async function storeAsPatch(
  partial: string,
  groups: readonly PackedGroup[],
  base: BaseArchive,
  into: string
): Promise<PackedArchive['parts']> {
  const partialBytes = archiveBytesOf(groups.filter(({ isInBase }) => !isInBase))
  const removedBytes = base.blob.sizeBytes - lengthOf(groups.filter(({ isInBase }) => isInBase))
  if (base.link === undefined || partialBytes + removedBytes > base.blob.sizeBytes * MAX_CHANGED_SHARE) return undefined
  const baseFile = join(into, `base-${randomUUID()}`)
  const file = join(into, `patch-${randomUUID()}`)
  try {
    await link(base.link, baseFile)
  } catch {
    return undefined
  }
  await appendRuns(partial, partialBytes, groups)
  const blob = { sha256: await digestOfFile(partial), sizeBytes: (await stat(partial)).size }
  await rename(partial, file)
  return { base: { ...base.blob, file: baseFile }, patch: { ...blob, file } }
}

/** Writes groups as an archive. `checkSize` is called with the number of bytes so far, and may throw. */
async function write(
  blocks: AsyncIterable<Buffer> | Iterable<Buffer>,
  file: string,
  signal: AbortSignal | undefined,
  checkSize: (packedBytes: number) => void = () => {}
): Promise<void> {
  await using target = await open(file, 'wx', 0o600)
  await using sync = new EarlySync(file)
  // One batch is filled while the other is written.
  let batch = Buffer.allocUnsafe(WRITE_BYTES)
  let spare = Buffer.allocUnsafe(WRITE_BYTES)
  let writing = Promise.resolve()
  let sizeBytes = 0
  let filled = FRAME_START.copy(batch)
  const flush = async (): Promise<void> => {
    checkSize(sizeBytes + filled)
    await writing
    writing = writeAll(target, batch.subarray(0, filled), sizeBytes)
    writing.catch(() => {})
    ;[batch, spare] = [spare, batch]
    sync.wrote(filled)
    sizeBytes += filled
    filled = 0
  }
  for await (const chunk of blocks) {
    signal?.throwIfAborted()
    for (let at = 0; at < chunk.length; ) {
      const copied = chunk.copy(batch, filled, at)
      at += copied
      filled += copied
      if (filled === batch.length) await flush()
    }
  }
  await flush()
  await writing
  await writeAll(target, FRAME_END, sizeBytes)
}

function diskFullError(into: string, cause: unknown): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.diskFull,
    `the disk is full, so nothing can be packed in '${into}'; free some space there, or keep Swarm's data elsewhere with --data-dir`,
    { cause }
  )
}

function tooLargeError(dir: string, entries: SelectedEntry[], maxBytes: number, verb = 'packs'): ArchiveError {
  const largest = [...entries].sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, 3)
  const largestText = largest.map(({ path, sizeBytes }) => `${shownName(path)} ${formatMib(sizeBytes)}`).join(', ')
  return new ArchiveError(
    ArchiveErrorCode.tooLarge,
    `working directory: '${dir}' ${verb} to more than ${formatMib(maxBytes)}; list what the job does not need in .swarmignore (largest: ${largestText})`
  )
}
