/** Packs what a job uploads: its working directory, and the packages that the requester has fetched. */
import { copyFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob } from '../../../../protocol/messages/messages.ts'
import { includedOf } from '../../../files/archive/include/included.ts'
import type { Config } from '../../../core/config/index.ts'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { PackedArchive, PackOptions } from '../../../files/archive/pack.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import { imageFiles } from '../../../files/images/own-images.ts'
import { searchArchive } from '../../../files/secrets/find.ts'
import { takeSendLines } from '../../../lease/environment/packages/supplied.ts'
import type { JobSubmission } from '../../job.ts'
import type { NodeParts } from '../parts.ts'
import { withSentSources } from './sent-sources.ts'

const MIB = 1024 * 1024

export interface SourceOptions extends Pick<NodeParts, 'library' | 'uploader'> {
  config: Pick<Config, 'maxArchiveMib'>
}

export interface SourceArchive extends Pick<PackedArchive, 'parts' | 'groupList' | 'secrets'> {
  /** The archive's path. The file is not written if `parts` (a base and a patch) is set. */
  file: string
  blob: Blob
  /** The number of files in the archive. */
  count: number
  leftOut: string[]
  uploadWarnings?: string[] | undefined
}

/**
 * @param into the directory for the archive
 * @param mayPatch whether the caller can use `parts` in place of `file`
 * @throws NodeError sourceMissing, ArchiveError, DataError, LayerError
 */
export async function packSource(
  submission: JobSubmission,
  into: string,
  { library, uploader, config }: SourceOptions,
  { signal, mayPatch = false }: Pick<PackOptions, 'signal' | 'mayPatch'> = {}
): Promise<SourceArchive> {
  const maxBytes = config.maxArchiveMib * MIB
  const archive = await packFiles(submission, library, {
    into,
    maxBytes,
    cache: uploader.packCache,
    // Fetched packages can be added only to a complete archive, not to a patch.
    mayPatch: mayPatch && takeSendLines(submission.packages?.text).sent.length === 0,
    ...omitUndefined({ signal })
  })
  return await withSentSources(archive, submission.packages?.text, maxBytes)
}

async function packFiles(
  { source, origin, output, image, repository, include, data = [] }: JobSubmission,
  library: SourceOptions['library'],
  options: PackOptions & { maxBytes: number }
): Promise<SourceArchive> {
  // Imported only when there is something to pack, which saves an idle node 9 MB.
  const { inspectArchive } = await import('../../../files/archive/inspect.ts')
  const { packDirectory } = await import('../../../files/archive/pack.ts')
  if ('dir' in source) {
    await checkSource(source.dir, 'directory')
    // Exclude datasets, which are transferred separately, and earlier results.
    const roots = data.flatMap((set) => set.path ?? ('from' in set ? [] : library.path(set.name)))
    const without = [...(source.without ?? []), ...roots.filter(isLocalDataPath), ...(await imageFiles(image)), output]
    const { file, sha256, sizeBytes, files, ...notes } = await packDirectory(source.dir, {
      ...options,
      included: includedOf(source.dir, { include, data }),
      without,
      repository,
      alsoFrom: source.alsoFrom
    })
    return { file, blob: { sha256, sizeBytes }, count: files, ...notes }
  }
  await checkSource(source.archive, 'file')
  const { positions } = await inspectArchive(source.archive, { maxBytes: options.maxBytes })
  const file = join(options.into, 'archive')
  await copyFile(source.archive, file)
  const blob = { sha256: await digestOfFile(file), sizeBytes: (await stat(file)).size }
  // The node has searched the archives that it has packed.
  const secrets = origin === undefined ? await searchArchive(source.archive) : []
  return { file, blob, count: positions.size, leftOut: [], secrets }
}

async function checkSource(path: string, kind: 'directory' | 'file'): Promise<void> {
  if (path === '') return
  const stats = await stat(path).catch(() => undefined)
  if (stats === undefined)
    throw new NodeError(
      NodeErrorCode.sourceMissing,
      `working ${kind} ${path} does not exist: specify one with --working-dir`
    )
  if (kind === 'directory' ? !stats.isDirectory() : !stats.isFile())
    throw new NodeError(NodeErrorCode.sourceMissing, `${path} is not a ${kind}: specify one with --working-dir`)
}
