/**
 * Adds to a job's archive the packages that the requester has fetched for its providers: those from git, URLs, local
 * paths and private indexes.
 */
import { createReadStream, createWriteStream } from 'node:fs'
import { stat, utimes } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { compressLongEntries, FRAME_END, FRAME_START, isSegmented } from '../../../files/archive/segments.ts'
import { LayerError, LayerErrorCode } from '../../../lease/environment/errors.ts'
import { SENT_FOLDER, takeSendLines } from '../../../lease/environment/packages/supplied.ts'

/**
 * @param packages the job's package list, as requirements text. Its "send" lines name the folders of the fetched
 * packages.
 * @throws LayerError requirements
 */
export async function withSentSources<T extends { file: string; blob: Blob }>(
  archive: T,
  packages: string | undefined,
  maxBytes: number
): Promise<T> {
  const folders = [...new Set(takeSendLines(packages).sent.map(({ folder }) => folder))]
  if (folders.length === 0) return archive
  const { writeEntries } = await import('../../../files/archive/write-tar.ts')
  const { decompressZstd } = await import('../../../files/archive/zstd.ts')
  const { entriesIn } = await import('../../../lease/environment/project/fetch/source-store.ts')
  // Keep the archive's segments intact, so that it is still uploaded incrementally.
  const hasSegments = isSegmented(await buffer(createReadStream(archive.file, { end: 1023 })))
  async function* entries(): AsyncGenerator<Buffer> {
    for (const [index, folder] of folders.entries()) {
      const archivePath = `${SENT_FOLDER}/${basename(folder)}`
      const names = await entriesIn(join(folder, archivePath)).catch(() => {
        throw new LayerError(
          LayerErrorCode.requirements,
          `the fetched packages in ${folder} cannot be read: submit the job again`
        )
      })
      await utimes(folder, new Date(), new Date()).catch(() => {})
      const parents = (index === 0 ? [SENT_FOLDER, archivePath] : [archivePath]).map((path) => ({
        path,
        type: 'folder' as const,
        sizeBytes: 0
      }))
      const files = names.map((entry) => ({ ...entry, path: `${archivePath}/${entry.path}` }))
      yield* writeEntries(folder, [...parents, ...files], { files: 0, bytes: 0, leftOut: [] })
    }
    if (!hasSegments) yield* decompressZstd()(createReadStream(archive.file))
  }
  async function* blocks(): AsyncGenerator<Buffer> {
    yield FRAME_START
    await using tar = entries()
    yield* compressLongEntries((await tar.next()).value as Buffer, tar)
    yield* hasSegments ? createReadStream(archive.file, { start: FRAME_START.length }) : [FRAME_END]
  }
  const file = `${archive.file}-with-sources`
  await pipeline(blocks, createWriteStream(file, { mode: 0o600 }))
  const blob = { sha256: await digestOfFile(file), sizeBytes: (await stat(file)).size }
  if (blob.sizeBytes <= maxBytes) return { ...archive, file, blob }
  throw new LayerError(
    LayerErrorCode.requirements,
    `with its packages from git, URLs, paths and private indexes, the upload exceeds ${maxBytes / 2 ** 20} MiB: list fewer with --requirements FILE, or use --image`
  )
}
