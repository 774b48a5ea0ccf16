/**
 * Builds the manifest of a model: file names, sizes and digests at one commit. The job refers to this manifest by
 * digest, so all providers get the same bytes, and no hub or provider can substitute others.
 */
import { createHash } from 'node:crypto'
import pMap from 'p-map'
import type { Manifest } from '../blob/manifest.ts'
import { isGzipped } from '../web/content-encoding.ts'
import { type ListedFile, manifestForListedFiles } from '../web/web-source.ts'
import { type HubAddress, hubAddressText } from './address.ts'
import { chooseFiles, patternsFor } from './choice.ts'
import { describeFiles, filesOf, type HubFile } from './file-list.ts'
import { type HubClient, Repository } from './hub-client.ts'

const CONCURRENCY = 4

/** A model at one commit. `address` includes that commit. */
export interface PinnedModel {
  address: string
  manifest: Manifest
}

/**
 * Resolves a model's address to its files.
 * @param command the program that loads it, if known
 * @throws ModelError
 */
export async function resolveModel(
  client: HubClient,
  requested: HubAddress,
  command: readonly string[],
  signal: AbortSignal
): Promise<PinnedModel> {
  const repository = new Repository(client, requested.repository, signal)
  const { commit, files } = await filesOf(repository, requested.revision)
  const paths = files.map(({ path }) => path)
  const patterns = requested.files === '' ? patternsFor(command, paths) : requested.files
  const chosen = new Set(chooseFiles(paths, patterns, repository.wanted))
  const chosenFiles = files.filter(({ path }) => chosen.has(path))
  const describedFiles = await describeFiles(repository, commit, chosenFiles)
  const hashedFiles = await pMap(describedFiles, async (file) => await listFile(repository, commit, file), {
    concurrency: CONCURRENCY
  })
  hashedFiles.sort((a, b) => (a.path < b.path ? -1 : 1))
  const pinned = { repository: requested.repository, revision: commit, files: patterns }
  const hub = `${requested.repository}@${commit}`
  return { address: hubAddressText(pinned), manifest: manifestForListedFiles(hashedFiles, hub, hub) }
}

/**
 * Returns a file's size and SHA-256. Hubs report the SHA-256 only for large files, so any other file is downloaded,
 * verified and hashed.
 */
export async function listFile(repository: Repository, commit: string, file: HubFile): Promise<ListedFile> {
  const { path, sizeBytes, sha256 } = file
  if (sizeBytes !== undefined && sha256 !== undefined)
    return { path, sizeBytes, sha256: new Uint8Array(Buffer.from(sha256, 'hex')) }
  return await readHubFile(repository, commit, file)
}

/** Downloads and hashes a whole file, and rejects if it does not match the hub's size or digest. @throws ModelError */
export async function readHubFile(
  repository: Repository,
  commit: string,
  { path, sizeBytes, sha256, git }: HubFile,
  onPart?: (part: Buffer) => Promise<void>
): Promise<ListedFile> {
  return await repository.read(repository.fileUrl(commit, path), async ({ body }) => {
    if (isGzipped(body, path))
      throw repository.hubError(`sends ${path} of ${repository.wanted} compressed: check that server`)
    const sha256Hash = createHash('sha256')
    const gitHash = createHash('sha1').update(`blob ${sizeBytes}\0`)
    let readBytes = 0
    for await (const part of body as AsyncIterable<Buffer>) {
      readBytes += part.length
      sha256Hash.update(part)
      gitHash.update(part)
      await onPart?.(part)
    }
    const gitDigest = gitHash.digest('hex')
    const digest = sha256Hash.digest()
    const isSha256Mismatch = sha256 !== undefined && sha256 !== digest.toString('hex')
    if (isSha256Mismatch || (sizeBytes !== undefined && (readBytes !== sizeBytes || (git ?? gitDigest) !== gitDigest)))
      throw repository.hubError(`sent data for ${path} of ${repository.wanted} that does not match its file list`)
    return { path, sizeBytes: readBytes, sha256: new Uint8Array(digest) }
  })
}
