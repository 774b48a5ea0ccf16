/**
 * Lists a repository's files with their sizes and digests. Hugging Face returns all of this in the revision response.
 * Mirrors and caches return only names there, so the rest comes from the tree API or from each file's headers.
 */
import { tryParseJsonObject, tryParseJson } from '../../core/text/json.ts'
import type { Repository } from './hub-client.ts'

/** Hubs list up to 1000 files per page. */
const MAX_PAGES = 1000
const SHA256 = /^[0-9a-f]{64}$/
/** Git's SHA-1, for commits and small files. */
const GIT_SHA1 = /^[0-9a-f]{40}$/

/** One file. Hubs report the SHA-256 of large files, and only the Git blob hash of small ones. */
export interface HubFile {
  path: string
  sizeBytes: number | undefined
  sha256: string | undefined
  git: string | undefined
}

/**
 * A file as the hub's API lists it. The revision endpoint uses `rfilename` and `blobId`, and the tree endpoint `path`
 * and `oid`.
 */
interface ApiFile {
  rfilename?: unknown
  path?: unknown
  type?: unknown
  size?: unknown
  blobId?: unknown
  oid?: unknown
  lfs?: { sha256?: unknown; oid?: unknown; size?: unknown } | null
}

/** Whether a file has the size and digest needed to verify it. */
function hasSizeAndDigest({ sizeBytes, sha256, git }: HubFile): boolean {
  return sizeBytes !== undefined && (sha256 ?? git) !== undefined
}

/**
 * The commit of a revision, and its files. `info` has the other fields of the hub's response. Error messages name the
 * repository by its `wanted` field.
 * @throws ModelError
 */
export async function filesOf(
  repository: Repository,
  revision: string
): Promise<{ commit: string; files: readonly HubFile[]; info: Record<string, unknown> }> {
  const url = `${repository.api}/revision/${encodeURIComponent(revision)}?blobs=true`
  const { siblings, ...info } = tryParseJsonObject(await repository.text(url)) ?? {}
  const { sha, gated } = info
  const commit = digestOf(GIT_SHA1, sha)
  const noFileListError = (): Error =>
    repository.hubError(`is not a model hub: its response for ${repository.wanted} lists no files`)
  if (commit === undefined) throw noFileListError()
  const files = Array.isArray(siblings) ? parseFiles(siblings) : await treeOf(repository, commit)
  if (files === undefined) throw noFileListError()
  const isGated = gated !== undefined && gated !== false && gated !== null
  if (isGated && !repository.hasToken) throw repository.gatedError()
  return { commit, files, info }
}

/** Fills in the sizes and digests of these files, as far as the hub reports them. @throws ModelError */
export async function describeFiles(
  repository: Repository,
  commit: string,
  files: readonly HubFile[]
): Promise<HubFile[]> {
  if (files.every(hasSizeAndDigest)) return [...files]
  const tree = new Map(((await treeOf(repository, commit)) ?? []).map((file) => [file.path, file]))
  const described = files.map(async (file) => {
    const found = tree.get(file.path) ?? file
    return hasSizeAndDigest(found)
      ? found
      : await describeFromHeaders(repository, repository.fileUrl(commit, file.path), file.path)
  })
  return await Promise.all(described)
}

/** All files of a commit with sizes and digests. Undefined if the hub has no tree API. @throws ModelError */
export async function treeOf(repository: Repository, commit: string): Promise<HubFile[] | undefined> {
  const url = new URL(`${repository.api}/tree/${commit}?recursive=true`)
  const files: HubFile[] = []
  for (let page = 0; page < MAX_PAGES; page++) {
    const { headers, bytes } = await repository.ask(url)
    const apiFiles = tryParseJson(bytes.toString())
    if (!Array.isArray(apiFiles)) return undefined
    files.push(...parseFiles(apiFiles))
    const next = /<([^>]+)>\s*;\s*rel="?next"?/.exec(String(headers.link ?? ''))?.[1]
    if (next === undefined) return files
    // A mirror may pass through the upstream hub's URL, so use only its pagination cursor.
    url.search = new URL(next, url).search
  }
  throw repository.hubError(`returned an endless file list for ${repository.wanted}`)
}

/** Reads a file's size and digest with a HEAD request. @throws ModelError */
async function describeFromHeaders(repository: Repository, url: string, path: string): Promise<HubFile> {
  const { status, headers } = await repository.ask(url, 'HEAD')
  const isFile = status === 200
  const digest = String(headers['x-linked-etag'] ?? (isFile && headers.etag)).replace(/^(?:W\/)?"(.*)"$/, '$1')
  return {
    path,
    sizeBytes: sizeOf(headers['x-linked-size'] ?? (isFile ? headers['content-length'] : undefined)),
    sha256: digestOf(SHA256, digest),
    git: digestOf(GIT_SHA1, digest)
  }
}

function parseFiles(apiFiles: readonly ApiFile[]): HubFile[] {
  return apiFiles.flatMap((file) => {
    const { rfilename, path = rfilename, type = 'file', size, blobId, oid = blobId, lfs } = file ?? {}
    if (typeof path !== 'string' || type !== 'file') return []
    const sha256 = digestOf(SHA256, lfs?.sha256 ?? lfs?.oid)
    // For an LFS file, the Git hash covers only the pointer.
    const git = lfs ? undefined : digestOf(GIT_SHA1, oid)
    return [{ path, sizeBytes: sizeOf(lfs?.size ?? size), sha256, git }]
  })
}

function digestOf(pattern: RegExp, value: unknown): string | undefined {
  return typeof value === 'string' && pattern.test(value) ? value : undefined
}

function sizeOf(value: unknown): number | undefined {
  const size = typeof value === 'string' && value !== '' ? Number(value) : value
  return Number.isSafeInteger(size) && (size as number) >= 0 ? (size as number) : undefined
}
