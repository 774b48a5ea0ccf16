/**
 * What a hub says about the files of a repository. Hugging Face's own tells everything in its first answer. Mirrors and
 * caches have only names there, and the rest in the tree of the repository, or in the headers of each file.
 */
import { fieldsIn, valueIn } from '../../core/text/json.ts'
import type { Repository } from './hub-client.ts'

/** Hubs list up to 1000 files in one answer. */
const MAX_PAGES = 1000
const SHA256 = /^[0-9a-f]{64}$/
/** Of commits and of small files. */
const GIT = /^[0-9a-f]{40}$/

/** One file. Of large ones hubs know the SHA-256, of small ones only Git's own digest. */
export interface HubFile {
  path: string
  sizeBytes: number | undefined
  sha256: string | undefined
  git: string | undefined
}

/** A file as the hub's API lists it. The fields of a revision are `rfilename` and `blobId`, those of a tree `path` and `oid`. */
interface Listed {
  rfilename?: unknown
  path?: unknown
  type?: unknown
  size?: unknown
  blobId?: unknown
  oid?: unknown
  lfs?: { sha256?: unknown; oid?: unknown; size?: unknown } | null
}

/** Whether enough is known to check a file's bytes. */
function isDescribed({ sizeBytes, sha256, git }: HubFile): boolean {
  return sizeBytes !== undefined && (sha256 ?? git) !== undefined
}

/** The commit of a revision, and its files. @throws ModelError */
export async function filesOf(
  repository: Repository,
  revision: string
): Promise<{ commit: string; files: readonly HubFile[]; info: Record<string, unknown> }> {
  const url = `${repository.api}/revision/${encodeURIComponent(revision)}?blobs=true`
  const { siblings, ...info } = fieldsIn(await repository.text(url)) ?? {}
  const { sha, gated } = info
  const commit = digestOf(GIT, sha)
  const noList = (): Error =>
    repository.fault(`is not a model hub: its response for ${repository.wanted} lists no files`)
  if (commit === undefined) throw noList()
  const files = Array.isArray(siblings) ? readFiles(siblings) : await treeOf(repository, commit)
  if (files === undefined) throw noList()
  const isGated = gated !== undefined && gated !== false && gated !== null
  if (isGated && !repository.hasToken) throw repository.gated()
  return { commit, files, info }
}

/** These files with all that the hub tells about them. @throws ModelError */
export async function describeFiles(
  repository: Repository,
  commit: string,
  files: readonly HubFile[]
): Promise<HubFile[]> {
  if (files.every(isDescribed)) return [...files]
  const tree = new Map(((await treeOf(repository, commit)) ?? []).map((file) => [file.path, file]))
  const described = files.map(async (file) => {
    const found = tree.get(file.path) ?? file
    return isDescribed(found) ? found : await headersOf(repository, repository.fileUrl(commit, file.path), file.path)
  })
  return await Promise.all(described)
}

/** All files of a commit with sizes and digests. Undefined if the hub has no such list. @throws ModelError */
export async function treeOf(repository: Repository, commit: string): Promise<HubFile[] | undefined> {
  const url = new URL(`${repository.api}/tree/${commit}?recursive=true`)
  const files: HubFile[] = []
  for (let page = 0; page < MAX_PAGES; page++) {
    const { headers, bytes } = await repository.ask(url)
    const listed = valueIn(bytes.toString())
    if (!Array.isArray(listed)) return undefined
    files.push(...readFiles(listed))
    const next = /<([^>]+)>\s*;\s*rel="?next"?/.exec(String(headers.link ?? ''))?.[1]
    if (next === undefined) return files
    // A mirror may pass on an address of the hub that it copies, so only the place in the list is taken from it.
    url.search = new URL(next, url).search
  }
  throw repository.fault(`returned an endless file list for ${repository.wanted}`)
}

/** What the headers of a file say about it. @throws ModelError */
async function headersOf(repository: Repository, url: string, path: string): Promise<HubFile> {
  const { status, headers } = await repository.ask(url, 'HEAD')
  const isFile = status === 200
  const digest = String(headers['x-linked-etag'] ?? (isFile && headers.etag)).replace(/^(?:W\/)?"(.*)"$/, '$1')
  return {
    path,
    sizeBytes: sizeOf(headers['x-linked-size'] ?? (isFile ? headers['content-length'] : undefined)),
    sha256: digestOf(SHA256, digest),
    git: digestOf(GIT, digest)
  }
}

function readFiles(listed: readonly Listed[]): HubFile[] {
  return listed.flatMap((file) => {
    const { rfilename, path = rfilename, type = 'file', size, blobId, oid = blobId, lfs } = file ?? {}
    if (typeof path !== 'string' || type !== 'file') return []
    const sha256 = digestOf(SHA256, lfs?.sha256 ?? lfs?.oid)
    // Git has only a pointer to a large file.
    const git = lfs ? undefined : digestOf(GIT, oid)
    return [{ path, sizeBytes: sizeOf(lfs?.size ?? size), sha256, git }]
  })
}

function digestOf(kind: RegExp, value: unknown): string | undefined {
  return typeof value === 'string' && kind.test(value) ? value : undefined
}

function sizeOf(value: unknown): number | undefined {
  const size = typeof value === 'string' && value !== '' ? Number(value) : value
  return Number.isSafeInteger(size) && (size as number) >= 0 ? (size as number) : undefined
}
