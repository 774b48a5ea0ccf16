/**
 * Stores an archive as a patch against an earlier one, its base. An archive is a sequence of independently compressed
 * groups of entries. A patch file contains the groups missing from the base, then a JSON list of the byte ranges
 * (`Run`) that make up the archive, then the length of that JSON in 4 bytes.
 */
import { createHash } from 'node:crypto'
import { appendFile, open, writeFile } from 'node:fs/promises'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { piecesOf, type Range, type RangeReader, readRange } from '../../../core/disk/ranges.ts'
import { ArchiveError, ArchiveErrorCode } from '../errors.ts'
import { FRAME_END, FRAME_START } from '../segments.ts'

const CHUNK_BYTES = 1 << 20
const LENGTH_BYTES = 4

/** A byte range of the base or of the patch. */
export interface Run extends Range {
  isInBase: boolean
}

export interface PatchFiles {
  base: string
  patch: string
}

/** Turns an archive of the new groups into a patch. @param groups all groups of the patched archive, in its order */
export async function appendRuns(file: string, fileBytes: number, groups: readonly Run[]): Promise<void> {
  const runs: Run[] = [{ isInBase: false, at: 0, length: FRAME_START.length }]
  const end = { isInBase: false, at: fileBytes - FRAME_END.length, length: FRAME_END.length }
  for (const { isInBase, at, length } of [...groups, end]) {
    const last = runs.at(-1) as Run
    if (last.isInBase === isInBase && last.at + last.length === at) last.length += length
    else runs.push({ isInBase, at, length })
  }
  const text = Buffer.from(JSON.stringify(runs))
  const length = Buffer.alloc(LENGTH_BYTES)
  length.writeUInt32BE(text.length)
  await appendFile(file, Buffer.concat([text, length]))
}

/** Reads the archive without writing it. */
export async function openPatched(files: PatchFiles): Promise<RangeReader> {
  await using opened = new AsyncDisposableStack()
  const base = opened.use(await open(files.base))
  const patch = opened.use(await open(files.patch))
  const end = (await patch.stat()).size - LENGTH_BYTES
  const textBytes = (await readRange(patch, { at: end, length: LENGTH_BYTES })).readUInt32BE()
  if (textBytes > end) throw damagedError()
  const runs = JSON.parse(String(await readRange(patch, { at: end - textBytes, length: textBytes }))) as Run[]
  const handles = opened.move()
  return {
    async read(wanted) {
      const chunks: Buffer[] = []
      let start = 0
      for (const { isInBase, at, length } of runs) {
        const from = Math.max(start, wanted.at)
        const to = Math.min(start + length, wanted.at + wanted.length)
        if (from < to)
          chunks.push(await readRange(isInBase ? base : patch, { at: at + from - start, length: to - from }))
        start += length
      }
      return chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks)
    },
    [Symbol.asyncDispose]: async () => await handles.disposeAsync()
  }
}

/** Writes the complete archive to `file`. @throws ArchiveError damaged */
export async function assemble(files: PatchFiles, { sha256, sizeBytes }: Blob, file: string): Promise<void> {
  await using archive = await openPatched(files)
  const hash = createHash('sha256')
  async function* chunks(): AsyncGenerator<Buffer> {
    for (const range of piecesOf({ at: 0, length: sizeBytes }, CHUNK_BYTES)) {
      const chunk = await archive.read(range)
      hash.update(chunk)
      yield chunk
    }
  }
  await writeFile(file, chunks(), { mode: 0o600 })
  if (hash.digest('hex') !== sha256) throw damagedError()
}

export function damagedError(): ArchiveError {
  return new ArchiveError(ArchiveErrorCode.damaged, 'the stored working directory is damaged; submit the job again')
}
