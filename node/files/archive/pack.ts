/** Packs a folder as tar + zstd, named by its SHA-256. That depends on modification times; `digestOfContent` does not. */
import { randomUUID } from 'node:crypto'
import { link, mkdir, open, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob } from '../../../protocol/messages/messages.ts'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { digestOfFile, writeAll } from '../../core/disk/file-bytes.ts'
import { digestOfGroups } from './patch/archive-digest.ts'
import { shownName } from './byte-names.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { archiveBytesOf, groupListOf, lengthOf } from './patch/group-list.ts'
import { ARCHIVE_LIMITS, type ArchiveLimits, formatMib, limitsFor } from './limits.ts'
import { BaseArchive, EarlierArchive, GroupFile, type PackCache, type PackedGroup } from './pack-cache.ts'
import { GroupPacker } from './pack-groups.ts'
import { appendRuns } from './patch/patch-file.ts'
import { FRAME_END, FRAME_START } from './segments.ts'
import { type SelectedEntry, type Selection, selectEntries } from './select.ts'
import { ChangedError, type WrittenFiles } from './write-tar.ts'
import { passwordWarnings } from './passwords.ts'

export interface PackedArchive {
  /** Absolute path, `<into>/<sha256>.tar.zst`. With `parts`, it is not written. */
  file: string
  /** SHA-256 of the file, as lower-case hex digits. */
  sha256: string
  sizeBytes: number
  /** Number of files, without folders and links. */
  files: number
  /** One sentence for each socket, pipe, device, file that may contain secrets, and file that changed meanwhile. */
  leftOut: string[]
  /** About what the upload does contain, such as a password. */
  uploadWarnings?: string[] | undefined
  /** With `mayPatch`, for a large archive: see `group-list.ts`. */
  groupList?: Buffer
  /** With `mayPatch`, if little has changed: the files in `into` that `patch-file.ts` makes the archive from. */
  parts?: Record<'base' | 'patch', Blob & { file: string }>
}

export interface PackOptions extends Partial<Pick<ArchiveLimits, 'maxBytes' | 'maxEntries'>> {
  /**
   * Folder for the archive, which is created if needed. It may only be inside the packed folder if it is ignored there.
   */
  into: string
  /** Absolute paths that are never packed. */
  without?: readonly string[]
  /** Folders whose files are packed too, as if they lay at the top of the packed one. */
  alsoFrom?: readonly string[] | undefined
  /** See `SelectOptions`. */
  isOwn?: boolean
  /** Makes packing the same folder again faster. The archive is the same without it. */
  cache?: PackCache
  /** Whether the caller can use `parts` in place of `file`. */
  mayPatch?: boolean
  signal?: AbortSignal
}

const WRITE_BYTES = 1 << 20

/** A smaller archive is written and verified in a few milliseconds. */
const MIN_BASE_BYTES = 1 << 20
/** Assembling a larger one could take longer than a provider waits for its first bytes. */
const MAX_BASE_BYTES = 1 << 30
/** Once more than this share of a base was added or removed, the archive is written whole and becomes the next base. */
const MAX_CHANGED_SHARE = 1 / 8

/** So often a folder is packed anew if a file in it changed while it was read. */
const MAX_TRIES = 3

/**
 * Packs a folder without what git's rules and `.swarmignore` leave out. If it fails, no file is left.
 * @param dir '' for an archive without any files
 * @throws ArchiveError source, unsafe, tooLarge, diskFull
 */
export async function packDirectory(dir: string, options: PackOptions): Promise<PackedArchive> {
  for (let tries = 1; ; tries++) {
    try {
      return await packOnce(dir, options)
    } catch (error) {
      // The next try has no earlier archive.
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
    isOwn,
    cache,
    signal,
    maxBytes = ARCHIVE_LIMITS.maxBytes,
    maxEntries = ARCHIVE_LIMITS.maxEntries
  } = options
  const { entries, leftOut, warnings }: Selection =
    dir === ''
      ? { entries: [], leftOut: [], warnings: [] }
      : await selectEntries(dir, { maxEntries, without, isOwn, signal })
  using earlier = cache?.take(dir)
  const clean = earlier?.clean ?? new Map<string, string>()
  const nowAt = cache?.now() ?? 0
  if (isOwn !== false) warnings.push(...(await passwordWarnings(dir, entries, { clean, nowAt })))
  const partial = join(into, `.partial-${randomUUID()}`)
  const written: WrittenFiles = { files: 0, bytes: 0, leftOut }
  const packer = new GroupPacker(written, earlier, nowAt)
  try {
    await mkdir(into, { recursive: true })
    async function* source(): AsyncGenerator<Buffer> {
      for (const folder of alsoFrom) {
        const { entries: more } = await selectEntries(folder, { maxEntries, isOwn: false })
        yield* packer.pack(folder, more)
      }
      yield* packer.pack(dir, entries)
    }
    const check = (packedBytes: number): void => {
      if (packedBytes > maxBytes) throw tooLarge(dir, entries, maxBytes)
    }
    await write(source(), partial, signal, check)
    const sizeBytes = archiveBytesOf(packer.groups)
    check(sizeBytes)
    const { maxUnpackedBytes } = limitsFor(sizeBytes)
    if (written.bytes > maxUnpackedBytes) throw tooLarge(dir, entries, maxUnpackedBytes, 'unpacks')
    const stored = await store({ dir, partial, groups: packer.groups, sizeBytes, earlier, clean }, options)
    return {
      ...stored,
      files: written.files,
      leftOut,
      ...(warnings.length > 0 && { uploadWarnings: warnings })
    }
  } catch (cause) {
    throw isDiskFull(cause) ? noRoom(into, cause) : cause
  } finally {
    for (const file of [partial, `${partial}-whole`]) await rm(file, { force: true })
  }
}

interface PackedGroups extends Pick<EarlierArchive, 'clean'> {
  dir: string
  /** An archive of the groups that are not in the base. */
  partial: string
  groups: PackedGroup[]
  sizeBytes: number
  earlier: EarlierArchive | undefined
}

/** Keeps the archive as a patch or whole, and gives it to the cache. */
async function store(
  { dir, partial, groups, sizeBytes, earlier, clean }: PackedGroups,
  { into, cache, mayPatch = false, signal }: PackOptions
): Promise<Pick<PackedArchive, 'file' | 'sha256' | 'sizeBytes' | 'groupList' | 'parts'>> {
  using added = new GroupFile(partial)
  const base = earlier?.base
  const read = (group: PackedGroup): Iterable<Buffer> => (group.isInBase ? (base as GroupFile) : added).read(group)
  const digest = await digestOfGroups(groups, read, earlier?.digest)
  const blob = { sha256: digest.sha256, sizeBytes }
  const file = join(into, `${blob.sha256}.tar.zst`)
  const isLarge = sizeBytes >= MIN_BASE_BYTES
  const archive = { file, ...blob, ...(mayPatch && isLarge && { groupList: groupListOf(groups) }) }

  const parts = mayPatch && base !== undefined ? await asPatch(partial, groups, base, into) : undefined
  if (parts !== undefined && earlier !== undefined) {
    cache?.put(dir, new EarlierArchive(groups, { digest, clean, base, patch: new GroupFile(parts.patch.file) }))
    earlier.base = undefined
    return { ...archive, parts }
  }

  const whole = groups.some(({ isInBase }) => isInBase) ? `${partial}-whole` : partial
  function* blocks(): Generator<Buffer> {
    for (const group of groups) yield* read(group)
  }
  if (whole !== partial) await write(blocks(), whole, signal)
  await rename(whole, file)
  if (dir === '' || cache === undefined) return archive
  let at = FRAME_START.length
  for (const group of groups) {
    Object.assign(group, { isInBase: true, at })
    at += group.length
  }
  const next = new BaseArchive(file, blob, isLarge && sizeBytes <= MAX_BASE_BYTES ? cache.linkDir : undefined)
  cache.put(dir, new EarlierArchive(groups, { digest, clean, base: next, patch: undefined }))
  return archive
}

/** Undefined if too much has changed, or if the base cannot get another name. */
async function asPatch(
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

/** Writes groups as an archive. `check` gets the number of bytes so far. */
async function write(
  blocks: AsyncIterable<Buffer> | Iterable<Buffer>,
  file: string,
  signal: AbortSignal | undefined,
  check: (packedBytes: number) => void = () => {}
): Promise<void> {
  await using target = await open(file, 'wx', 0o600)
  const batch = Buffer.allocUnsafe(WRITE_BYTES)
  let sizeBytes = 0
  let filled = FRAME_START.copy(batch)
  const flush = async (): Promise<void> => {
    check(sizeBytes + filled)
    await writeAll(target, batch.subarray(0, filled), sizeBytes)
    sizeBytes += filled
    filled = 0
  }
  for await (const piece of blocks) {
    signal?.throwIfAborted()
    for (let at = 0; at < piece.length; ) {
      const copied = piece.copy(batch, filled, at)
      at += copied
      filled += copied
      if (filled === batch.length) await flush()
    }
  }
  await flush()
  await writeAll(target, FRAME_END, sizeBytes)
}

function noRoom(into: string, cause: unknown): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.diskFull,
    `the disk is full, so nothing can be packed in '${into}'; free some space there, or keep Swarm's data elsewhere with --data-dir`,
    { cause }
  )
}

function tooLarge(dir: string, entries: SelectedEntry[], maxBytes: number, does = 'packs'): ArchiveError {
  const largest = [...entries].sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, 3)
  const named = largest.map(({ path, sizeBytes }) => `${shownName(path)} ${formatMib(sizeBytes)}`).join(', ')
  return new ArchiveError(
    ArchiveErrorCode.tooLarge,
    `working directory: '${dir}' ${does} to more than ${formatMib(maxBytes)}; list what the job does not need in .swarmignore (largest: ${named})`
  )
}
