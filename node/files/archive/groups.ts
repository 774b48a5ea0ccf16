/**
 * Indexes an archive's groups: runs of consecutive tar entries that are compressed independently of the rest (see
 * `pack-groups.ts`). Each group holds complete entries, so any subset of groups is a valid archive.
 */
import { createHash } from 'node:crypto'
import { open, writeFile } from 'node:fs/promises'
import { piecesOf, readRange } from '../../core/disk/ranges.ts'
import { ARCHIVE_LIMITS } from './limits.ts'
import { blockBytes, FRAME_END, FRAME_START, isGroupStart, isSegmented } from './segments.ts'

const CHUNK_BYTES = 1 << 20
/** Enough bytes to recognize the start of a group. */
const LOOKAHEAD_BYTES = 64

export interface GroupedArchive {
  file: string
  /** Holds the groups that were added since `file` was received. */
  patchFile?: string
  /** The byte range of each group, keyed by its SHA-256, in archive order. */
  groups: Map<string, { at: number; length: number; isInPatch?: boolean }>
}

/**
 * Finds the groups in an archive. One that was compressed as a single stream, not in independent segments, has none.
 * @param sizeBytes the size of the archive, which other bytes may follow
 */
export async function readGroups(file: string, sizeBytes: number): Promise<GroupedArchive> {
  await using handle = await open(file)
  const end = sizeBytes - FRAME_END.length
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES + LOOKAHEAD_BYTES)
  const groups: GroupedArchive['groups'] = new Map()
  let start = FRAME_START.length
  let block = FRAME_START.length
  let hash = createHash('sha256')
  for (let offset = 0; offset < end; offset += CHUNK_BYTES) {
    const bytes = buffer.subarray(0, (await handle.read(buffer, 0, buffer.length, offset)).bytesRead)
    if (offset === 0 && !isSegmented(bytes)) return { file, groups }
    const hashUpTo = (at: number): unknown => hash.update(bytes.subarray(Math.max(0, start - offset), at - offset))
    const chunkEnd = Math.min(end, offset + CHUNK_BYTES)
    for (; block < chunkEnd; block += blockBytes(bytes, block - offset)) {
      if (block === start || !isGroupStart(bytes, block - offset)) continue
      hashUpTo(block)
      groups.set(hash.digest('base64'), { at: start, length: block - start })
      if (groups.size > ARCHIVE_LIMITS.maxEntries) return { file, groups: new Map() }
      start = block
      hash = createHash('sha256')
    }
    hashUpTo(chunkEnd)
  }
  if (end > start) groups.set(hash.digest('base64'), { at: start, length: end - start })
  return { file, groups }
}

/**
 * Writes an archive with the groups of `source` that `other` lacks.
 * @throws Error if a group has changed on disk
 */
export async function writeDifference(source: GroupedArchive, other: GroupedArchive, file: string): Promise<void> {
  await using base = await open(source.file)
  await using patch = source.patchFile === undefined ? undefined : await open(source.patchFile)
  async function* blocks(): AsyncGenerator<Buffer> {
    yield FRAME_START
    for (const [digest, { at, length, isInPatch }] of source.groups) {
      if (other.groups.has(digest)) continue
      const hash = createHash('sha256')
      for (const range of piecesOf({ at, length }, CHUNK_BYTES)) {
        const chunk = await readRange(isInPatch === true ? (patch ?? base) : base, range)
        hash.update(chunk)
        yield chunk
      }
      if (hash.digest('base64') !== digest) throw new Error('the cached archive is damaged')
    }
    yield FRAME_END
  }
  await writeFile(file, blocks(), { mode: 0o600 })
}
