/** Finds one split of a dataset on a hub, and downloads its files to this machine. */
import { open } from 'node:fs/promises'
import { parse } from 'yaml'
import { type HubAddress, hubAddressText } from './address.ts'
import { describeFiles, filesOf, type HubFile } from './file-list.ts'
import type { Repository } from './hub-client.ts'
import { readHubFile } from './resolve.ts'
import { chooseSplit, type SplitKind } from './splits.ts'

const DATASET_CARD = 'README.md'

export interface HubSplit {
  /** Includes the commit, so that it always refers to the same files. */
  address: string
  commit: string
  name: string
  files: HubFile[]
}

/**
 * Resolves a dataset address to the files of one split.
 * @param kind the default split, if the address names none
 * @throws ModelError
 */
export async function findSplit(repository: Repository, requested: HubAddress, kind: SplitKind): Promise<HubSplit> {
  const { commit, files } = await filesOf(repository, requested.revision)
  const allPaths = files.map(({ path }) => path)
  const card = allPaths.includes(DATASET_CARD)
    ? frontMatter(await repository.text(repository.fileUrl(commit, DATASET_CARD)))
    : undefined
  const { name, paths } = chooseSplit(allPaths, card, { asked: requested.files, wanted: repository.wanted, kind })
  const byPath = new Map(files.map((file) => [file.path, file]))
  const chosen = paths.flatMap((path) => byPath.get(path) ?? [])
  return {
    address: hubAddressText({ ...requested, revision: commit, files: name }),
    commit,
    name,
    files: await describeFiles(repository, commit, chosen)
  }
}

/** @throws ModelError, or a file system error */
export async function downloadFile(
  repository: Repository,
  commit: string,
  file: HubFile,
  target: string,
  onProgress: (bytes: number) => void
): Promise<void> {
  await using handle = await open(target, 'w', 0o600)
  let bytes = 0
  let diskError: unknown
  const write = async (part: Buffer): Promise<void> => {
    await handle.writeFile(part).catch((error: unknown) => {
      diskError = error
      throw error
    })
    bytes += part.length
    onProgress(bytes)
  }
  // Rethrow the disk error itself, because `Repository` would report it as a hub failure.
  await readHubFile(repository, commit, file, write).catch((error: unknown) => {
    throw diskError ?? error
  })
}

function frontMatter(readme: string): unknown {
  try {
    return parse(/^---\r?\n(.*?)\n---/s.exec(readme.trimStart())?.[1] ?? '', { logLevel: 'error' })
  } catch {
    return undefined
  }
}
