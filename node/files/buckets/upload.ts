/** Uploads directories to a bucket, using multipart uploads for large files. */
import { forEachConcurrently } from '../../core/concurrently.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { refused, bucketServerError } from './errors.ts'
import { CONCURRENCY, findFiles, type Folders, partBytesOf, readPart, timeHeader } from './upload-files.ts'
import { type S3Client, type S3Request, textOf } from './s3-client.ts'

/** How long a part may wait for one of the concurrent upload slots. */
const SLOT_WAIT_MS = 86_400_000
/** With exponential backoff, this is enough to survive a 30 s outage. */
const MAX_TRIES = 8
const ABORT_TIMEOUT_MS = 10_000

export interface UploadedFiles {
  files: number
  sizeBytes: number
  /** The keys of symlinks that do not resolve to a file inside their directory. */
  skipped: string[]
}

export interface UploadOptions {
  signal: AbortSignal
  onProgress?: (sentBytes: number, sizeBytes: number) => void
}

/** Uploads `length` bytes of a file from offset `at`, and resolves with the part's ETag. Only a whole file has `mtimeMs`. */
type PutPart = (at: number, length: number, query: Record<string, string>, mtimeMs?: number) => Promise<string>

/** A file to upload. It is either on this machine or on a provider. */
export interface SourceFile {
  key: string
  sizeBytes: number
  mtimeMs?: number | undefined
  put: PutPart
  /**
   * Rejects unless the object was stored. `etag` is undefined after a multipart upload, where the store itself checks
   * the ETags of the parts.
   */
  check?: (etag: string | undefined) => Promise<void>
}

/** Tests write permission by starting and aborting a multipart upload, which leaves no object. @throws BucketError */
export async function checkWritable(client: S3Client, prefix: string, signal: AbortSignal): Promise<void> {
  const key = `${prefix}.swarm-check`
  await abortMultipartUpload(client, key, await createMultipartUpload(client, { key, signal }))
}

/** @throws BucketError, or the error of the file system */
export async function uploadFolders(
  client: S3Client,
  folders: Folders,
  options: UploadOptions
): Promise<UploadedFiles> {
  const { files, skipped } = await findFiles(folders)
  const sources = files.map(
    (file): SourceFile => ({
      ...file,
      async put(at, length, query, mtimeMs) {
        const metadata = timeHeader(mtimeMs)
        const request = { key: file.key, query, content: await readPart(file, at, length), signal: options.signal }
        return (await client.sendOrThrow({ ...request, method: 'PUT', metadata, tries: MAX_TRIES })).headers.etag ?? ''
      }
    })
  )
  return await uploadFiles(client, { files: sources, skipped }, options)
}

/** @throws BucketError, or the error from a file's `put` or `check` */
export async function uploadFiles(
  client: S3Client,
  { files, skipped }: { files: readonly SourceFile[]; skipped: string[] },
  { signal, onProgress }: UploadOptions
): Promise<UploadedFiles> {
  // Providers choose the names, which must stay below the prefix. Some stores read a backslash as a slash.
  const invalidFile = files.find(({ key }) => key.split('/').includes('') || /(^|[/\\])\.\.?($|[/\\])/.test(key))
  if (invalidFile !== undefined) throw refused(`'${invalidFile.key}' cannot be the key of an object`)
  const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0)
  const slots = new Semaphore(CONCURRENCY)
  let sentBytes = 0
  await forEachConcurrently(files, CONCURRENCY, async (file) => {
    const put: PutPart = async (at, length, query, mtimeMs) => {
      if (!(await slots.acquire(1, SLOT_WAIT_MS, signal))) throw new Error('the upload was interrupted')
      const etag = await file.put(at, length, query, mtimeMs).finally(() => slots.release())
      sentBytes += length
      onProgress?.(sentBytes, sizeBytes)
      return etag
    }
    let etag: string | undefined
    if (file.sizeBytes > partBytesOf(file.sizeBytes)) await uploadParts(client, file, put, signal)
    else etag = await put(0, file.sizeBytes, {}, file.mtimeMs)
    await file.check?.(etag)
  })
  return { files: files.length, sizeBytes, skipped }
}

async function uploadParts(
  client: S3Client,
  { key, sizeBytes, mtimeMs }: SourceFile,
  put: PutPart,
  signal: AbortSignal
): Promise<void> {
  const partBytes = partBytesOf(sizeBytes)
  const parts = Array.from({ length: Math.ceil(sizeBytes / partBytes) }, () => '')
  const request = { key, signal, tries: MAX_TRIES }
  const uploadId = await createMultipartUpload(client, { ...request, metadata: timeHeader(mtimeMs) })
  try {
    await forEachConcurrently(parts.keys(), CONCURRENCY, async (index) => {
      const at = index * partBytes
      const partNumber = String(index + 1)
      const etag = await put(at, Math.min(partBytes, sizeBytes - at), { partNumber, uploadId })
      const escaped = etag.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`)
      parts[index] = `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escaped}</ETag></Part>`
    })
    const content = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`
    const { xml } = await client.sendOrThrow({ ...request, method: 'POST', query: { uploadId }, content })
    if (xml?.name !== 'CompleteMultipartUploadResult')
      throw bucketServerError(client.urlOf().host, `it did not confirm ${key}`)
  } catch (error) {
    await abortMultipartUpload(client, key, uploadId)
    throw error
  }
}

async function createMultipartUpload(client: S3Client, request: S3Request): Promise<string> {
  const { xml } = await client.sendOrThrow({ ...request, method: 'POST', query: { uploads: '' } })
  const uploadId = textOf(xml, 'UploadId')
  if (uploadId === '') throw bucketServerError(client.urlOf().host, 'its answer is not that of an S3 server')
  return uploadId
}

/** Aborts a multipart upload, because stores charge for unfinished parts. Never rejects. */
async function abortMultipartUpload(client: S3Client, key: string, uploadId: string): Promise<void> {
  await client
    .send({ method: 'DELETE', key, query: { uploadId }, signal: AbortSignal.timeout(ABORT_TIMEOUT_MS) })
    .catch(() => {})
}
