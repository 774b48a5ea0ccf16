/**
 * Makes the list of a model's files: names, sizes and digests at one commit. The job names this list by its digest, so
 * that all providers get the same bytes, and no hub or provider can give others.
 */
import { createHash } from 'node:crypto'
import type { Manifest } from '../blob/manifest.ts'
import { isGzipped } from '../web/content-encoding.ts'
import { type ListedFile, sealListed } from '../web/web-source.ts'
import { type HubAddress, hubAddressText } from './address.ts'
import { chooseFiles, patternsFor } from './choice.ts'
import { describeFiles, filesOf, type HubFile } from './file-list.ts'
import { type HubClient, Repository } from './hub-client.ts'

const CONCURRENCY = 4

/** A model at one commit. `address` is its name from now on. */
export interface PinnedModel {
  address: string
  manifest: Manifest
}

/**
 * Asks the hub for the files of a model.
 * @param command the program that loads it, if that is known
 * @throws ModelError
 */
export async function resolveModel(
  client: HubClient,
  asked: HubAddress,
  command: readonly string[],
  signal: AbortSignal
): Promise<PinnedModel> {
  const repository = new Repository(client, asked.repository, signal)
  const { commit, files } = await filesOf(repository, asked.revision)
  const paths = files.map(({ path }) => path)
  const patterns = asked.files === '' ? patternsFor(command, paths) : asked.files
  const chosen = new Set(chooseFiles(paths, patterns, repository.wanted))
  const wanted = files.filter(({ path }) => chosen.has(path))
  const listed: ListedFile[] = []
  const next = (await describeFiles(repository, commit, wanted)).values()
  const work = async (): Promise<void> => {
    for (const file of next) listed.push(await listFile(repository, commit, file))
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, work))
  listed.sort((a, b) => (a.path < b.path ? -1 : 1))
  const pinned = { repository: asked.repository, revision: commit, files: patterns }
  const hub = `${asked.repository}@${commit}`
  return { address: hubAddressText(pinned), manifest: sealListed(listed, hub, hub) }
}

/** Hubs know the SHA-256 of large files. A file without one is read, checked against what the hub says, and hashed. */
export async function listFile(repository: Repository, commit: string, file: HubFile): Promise<ListedFile> {
  const { path, sizeBytes, sha256 } = file
  if (sizeBytes !== undefined && sha256 !== undefined)
    return { path, sizeBytes, sha256: new Uint8Array(Buffer.from(sha256, 'hex')) }
  return await readHubFile(repository, commit, file)
}

/** Reads a whole file, and rejects at its end if it differs from what the hub says. @throws ModelError */
export async function readHubFile(
  repository: Repository,
  commit: string,
  { path, sizeBytes, sha256, git }: HubFile,
  onPart?: (part: Buffer) => Promise<void>
): Promise<ListedFile> {
  return await repository.read(repository.fileUrl(commit, path), async ({ body }) => {
    if (isGzipped(body, path))
      throw repository.fault(`sends ${path} of ${repository.wanted} compressed: check that server`)
    const whole = createHash('sha256')
    const ofGit = createHash('sha1').update(`blob ${sizeBytes}\0`)
    let readBytes = 0
    for await (const part of body as AsyncIterable<Buffer>) {
      readBytes += part.length
      whole.update(part)
      ofGit.update(part)
      await onPart?.(part)
    }
    const found = ofGit.digest('hex')
    const digest = whole.digest()
    const hasOtherDigest = sha256 !== undefined && sha256 !== digest.toString('hex')
    if (hasOtherDigest || (sizeBytes !== undefined && (readBytes !== sizeBytes || (git ?? found) !== found)))
      throw repository.fault(`sent data for ${path} of ${repository.wanted} that does not match its file list`)
    return { path, sizeBytes: readBytes, sha256: new Uint8Array(digest) }
  })
}
