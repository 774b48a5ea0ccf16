/** Lists the current contents of a URL as a manifest. The ETags pin the version of each object for the whole job. */
import { createHash, hash } from 'node:crypto'
import { once } from 'node:events'
import { posix } from 'node:path'
import { unescape } from 'node:querystring'
import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'
import {
  fixedChunker,
  type Manifest,
  type ManifestChunk,
  type ManifestParts,
  MAX_CHUNK_BYTES,
  MAX_CHUNKS,
  MAX_MANIFEST_BYTES,
  encodeBlobManifest
} from '../blob/manifest.ts'
import { ACCEPT_GZIP, gunzipped, isGzipped } from '../web/content-encoding.ts'
import type { WebClient } from '../web/web-client.ts'
import { MIN_CHUNK_BYTES } from '../web/web-source.ts'
import { asPrefix } from './address.ts'
import { refused, bucketServerError } from './errors.ts'
import { etagOf, TRANSCODED_MARK } from './object-source.ts'
import { childrenOf, type S3Client, textOf } from './s3-client.ts'

/** The size of an object's manifest row, excluding its path and ETag. */
const ROW_BYTES = 11
const SPLIT_ADVICE = 'give its subdirectories as separate datasets'
/** Beyond this, chunks of the default size would not fit into a manifest. */
const MAX_HASHED_CHUNKS = 90_000

interface StoredObject {
  path: string
  sizeBytes: number
  etag: string
  mtimeUs?: number
}

/**
 * Lists the object with this key, or else all objects under it. The manifest's name is the prefix of their keys.
 * @throws BucketError, BlobError
 */
export async function listBucket(client: S3Client, key: string, signal: AbortSignal): Promise<Manifest> {
  const single = key === asPrefix(key) ? undefined : await findObject(client, key, signal)
  const prefix = single === undefined ? asPrefix(key) : key.slice(0, -single.path.length)
  const objects = single === undefined ? withoutDirectoryMarkers(await listPrefix(client, prefix, signal)) : [single]
  const sample = objects.find(({ sizeBytes }) => sizeBytes > 0)
  if (sample === undefined)
    throw refused('there are no objects, or only empty ones: check the prefix, which takes no wildcards')
  if (objects.some(({ etag, sizeBytes }) => sizeBytes > 0 && etag === ''))
    throw refused('the server names no ETags, so changes would go unnoticed: download the files, and pass their path')
  const files = objects.toSorted((a, b) => (a.path < b.path ? -1 : 1))
  const manifest = buildListing(client.urlOf(prefix), prefix, files, chunkBytesOf(files))
  // Test read access now. Otherwise, credentials that can list but not read would fail only after a provider is being
  // paid.
  const { headers } = await client.sendOrThrow({ method: 'HEAD', key: prefix + sample.path, signal })
  if (headers['content-length'] !== undefined) return manifest
  // There is no size, so the store decompresses objects on the fly. See `TRANSCODED_MARK`.
  const marked = files.map((file) => ({ ...file, etag: file.etag + TRANSCODED_MARK }))
  return buildListing(client.urlOf(prefix), prefix, marked, chunkBytesOf(files))
}

async function findObject(client: S3Client, key: string, signal: AbortSignal): Promise<StoredObject | undefined> {
  let found: StoredObject | undefined
  // A store that decompresses objects on the fly reports their size and ETag only to clients that accept gzip.
  for (const acceptHeaders of [{}, ACCEPT_GZIP]) {
    const { status, headers } = await client.send({ method: 'HEAD', key, headers: acceptHeaders, signal })
    const sizeBytes = Number(headers['content-length'])
    if (status !== 200 || sizeBytes === 0) break
    if (sizeBytes > 0)
      found = { path: posix.basename(key), sizeBytes, etag: etagOf(headers.etag), ...timeOf(headers['last-modified']) }
    if (found !== undefined && found.etag !== '') break
  }
  return found
}

async function listPrefix(client: S3Client, prefix: string, signal: AbortSignal): Promise<StoredObject[]> {
  const objects: StoredObject[] = []
  const tokens = new Set([''])
  const query: Record<string, string> = { 'list-type': '2', 'encoding-type': 'url', prefix }
  const invalid = (): Error => bucketServerError(client.urlOf().host, 'its answer is not a valid S3 listing')
  for (let listBytes = 0; ; ) {
    const { xml } = await client.sendOrThrow({ query, signal })
    if (xml?.name !== 'ListBucketResult') throw invalid()
    const isEncoded = textOf(xml, 'EncodingType') === 'url'
    for (const row of childrenOf(xml, 'Contents')) {
      const rawKey = textOf(row, 'Key')
      const size = textOf(row, 'Size')
      const etag = etagOf(textOf(row, 'ETag'))
      const key = isEncoded ? unescape(rawKey.replaceAll('+', ' ')) : rawKey
      if (!key.startsWith(prefix) || !/^\d+$/.test(size)) throw invalid()
      const path = key.slice(prefix.length)
      objects.push({ path, sizeBytes: Number(size), etag, ...timeOf(textOf(row, 'LastModified')) })
      listBytes += Buffer.byteLength(path) + etag.length + ROW_BYTES
    }
    if (listBytes > MAX_MANIFEST_BYTES || objects.length > MAX_CHUNKS)
      throw refused(
        `${objects.length} objects or more are too many for one dataset: ${SPLIT_ADVICE}, or pack files into shards`
      )
    if (textOf(xml, 'IsTruncated') !== 'true') return objects
    const token = textOf(xml, 'NextContinuationToken')
    if (tokens.has(token)) throw invalid()
    tokens.add(token)
    query['continuation-token'] = token
  }
}

function timeOf(lastModified = ''): Pick<StoredObject, 'mtimeUs'> {
  const ms = Date.parse(lastModified)
  return ms > 0 ? { mtimeUs: ms * 1000 } : {}
}

/** Drops the empty objects that web consoles and file system adapters create as directory markers. */
function withoutDirectoryMarkers(objects: readonly StoredObject[]): StoredObject[] {
  const folders = new Set(
    objects.flatMap(({ path }) => [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index)))
  )
  return objects.filter(({ path, sizeBytes }) => sizeBytes > 0 || !(path === asPrefix(path) || folders.has(path)))
}

/**
 * Lists one file on a web server. The file is downloaded and hashed to identify its version if it lacks a strong ETag
 * or a size, or if the server compresses it.
 * @param onHashed called with the number of bytes read so far
 */
export async function listFile(
  web: WebClient,
  url: URL,
  signal: AbortSignal,
  onHashed: (bytes: number) => void
): Promise<Manifest> {
  const { status, body, url: target } = await web.get(url, { signal })
  try {
    if (status >= 500) throw new Error(`it answers ${status}`)
    if (status !== 200) throw refused(`the server answers ${status}: check the URL, and whether it has expired`)
    const path = posix.basename(unescape(url.pathname))
    const needsGunzip = isGzipped(body, path)
    const content = needsGunzip ? gunzipped(body) : body
    const isHtml = body.headers['content-type']?.startsWith('text/html') === true
    if (isHtml && !/\.[sx]?html?$/i.test(path) && (await isWebPage(content)))
      throw refused('the server sends a web page, such as a preview, an index or a login: use the URL of the raw file')
    const file = { path, sizeBytes: Number(body.headers['content-length']), etag: etagOf(body.headers.etag) }
    // A redirect may later point to a different file with the same ETag, unless the ETag is a digest.
    const isEtagReliable = target.href === url.href || /[\da-f]{32}/i.test(body.headers.etag ?? '')
    if (file.sizeBytes > 0 && file.etag !== '' && isEtagReliable && !needsGunzip)
      return buildListing(url, '', [file], chunkBytesOf([file]))
    const chunks = await hashChunks(content, onHashed)
    if (chunks.length === 0) throw refused('the file is empty: check the URL')
    return buildListing(url, '', [{ path, chunks }], MIN_CHUNK_BYTES)
  } finally {
    body.destroy()
  }
}

/**
 * Sniffs the content without consuming it. Content-Type is not enough, because web frameworks default to `text/html`.
 */
async function isWebPage(content: Readable): Promise<boolean> {
  // An empty stream may end without becoming readable.
  await Promise.race([once(content, 'readable'), finished(content)])
  const start = content.read() as Buffer | null
  if (start !== null) content.unshift(start)
  return /^\s*<(!doctype html|html)/i.test(String(start))
}

async function hashChunks(body: AsyncIterable<Buffer>, onHashed: (bytes: number) => void): Promise<ManifestChunk[]> {
  const chunks: ManifestChunk[] = []
  let digest = createHash('sha256')
  let length = 0
  for await (let rest of body)
    while (rest.length > 0) {
      const part = rest.subarray(0, MIN_CHUNK_BYTES - length)
      rest = rest.subarray(part.length)
      digest.update(part)
      length += part.length
      if (length < MIN_CHUNK_BYTES) continue
      if (chunks.push({ sha256: digest.digest(), length }) > MAX_HASHED_CHUNKS)
        throw refused('the file is too large for a server without ETags: download it, and pass its path')
      onHashed(chunks.length * MIN_CHUNK_BYTES)
      digest = createHash('sha256')
      length = 0
    }
  return length === 0 ? chunks : [...chunks, { sha256: digest.digest(), length }]
}

function chunkBytesOf(objects: readonly StoredObject[]): number {
  for (let bytes = MIN_CHUNK_BYTES; bytes <= MAX_CHUNK_BYTES; bytes *= 2)
    if (objects.reduce((sum, { sizeBytes }) => sum + Math.ceil(sizeBytes / bytes), 0) <= MAX_CHUNKS) return bytes
  throw refused(`it is too large for one dataset: ${SPLIT_ADVICE}`)
}

/**
 * Builds the manifest. An ETag is only meaningful together with its URL, which is stored as a digest because it may
 * contain a secret.
 */
function buildListing(
  { origin, href }: URL,
  name: string,
  files: ManifestParts['files'],
  chunkBytes: number
): Manifest {
  return encodeBlobManifest({
    name,
    files,
    chunker: fixedChunker(chunkBytes),
    store: `${origin}#${hash('sha256', href)}`
  })
}
