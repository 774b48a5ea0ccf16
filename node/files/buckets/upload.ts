/** Uploads directories to a bucket, large files in parts. */
import { type FileHandle, open, readdir, realpath, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { Semaphore } from '../../core/semaphore.ts'
import { refused, serverFault } from './errors.ts'
import { type S3Client, textOf } from './s3-client.ts'

const PART_BYTES = 8 * 2 ** 20
/** The limit of S3. */
const MAX_PARTS = 10_000
/** Requests at a time, each with a part in memory. */
const CONCURRENCY = 8
const TURN_MS = 86_400_000
/** With doubling pauses, these outlast an outage of half a minute. */
const TRIES = 8
const ABORT_MS = 10_000

export interface UploadedFiles {
  files: number
  sizeBytes: number
  /** Symbolic links that lead to no file of their directory. */
  skipped: string[]
}

export interface UploadOptions {
  signal: AbortSignal
  onProgress?: (sentBytes: number, sizeBytes: number) => void
}

/** Directories, each with the prefix that its keys get. */
export type Folders = ReadonlyArray<{ folder: string; prefix: string }>

interface LocalFile {
  file: string
  key: string
  sizeBytes: number
}

/** Begins an upload and aborts it, which needs the right to write and leaves no object. @throws BucketError */
export async function checkWritable(client: S3Client, prefix: string, signal: AbortSignal): Promise<void> {
  const key = `${prefix}.swarm-check`
  await abortParts(client, key, await beginParts(client, { key, signal }))
}

/** @throws BucketError, or the error of the file system */
export async function uploadFolders(
  client: S3Client,
  folders: Folders,
  options: UploadOptions
): Promise<UploadedFiles> {
  const { files, skipped } = await findFiles(folders)
  const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0)
  const { signal, onProgress } = options
  const turns = new Semaphore(CONCURRENCY)
  let sentBytes = 0
  await forEach(files, async (file) => {
    await using handle = await open(file.file)
    const put: Put = async (at, length, query = {}) => {
      if (!(await turns.acquire(1, TURN_MS, signal))) throw new Error('the upload was interrupted')
      try {
        const content = await readPart(handle, file, at, length)
        const { headers } = await client.ask({ method: 'PUT', key: file.key, query, content, signal, tries: TRIES })
        sentBytes += length
        onProgress?.(sentBytes, sizeBytes)
        return headers.etag ?? ''
      } finally {
        turns.release()
      }
    }
    await (file.sizeBytes > PART_BYTES ? uploadParts(client, file, put, signal) : put(0, file.sizeBytes))
  })
  return { files: files.length, sizeBytes, skipped }
}

/** Sends a part of a file, and resolves with its ETag. */
type Put = (at: number, length: number, query?: Record<string, string>) => Promise<string>

async function findFiles(folders: Folders): Promise<{ files: LocalFile[]; skipped: string[] }> {
  const files: LocalFile[] = []
  const skipped: string[] = []
  for (const { folder, prefix } of folders) {
    const root = await realpath(folder)
    for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
      if (entry.isDirectory()) continue
      const path = join(entry.parentPath, entry.name)
      const key = prefix + relative(root, path)
      // A provider has made these links, and they must not publish other files of this machine.
      const file = entry.isSymbolicLink() ? await realpath(path).catch(() => '') : path
      const stats = file.startsWith(`${root}/`) ? await stat(file) : undefined
      if (stats?.isFile() === true) files.push({ file, key, sizeBytes: stats.size })
      else skipped.push(key)
    }
  }
  return { files, skipped }
}

async function readPart(
  handle: FileHandle,
  { file, sizeBytes }: LocalFile,
  at: number,
  length: number
): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, at)
  if (bytesRead !== length || (await handle.stat()).size !== sizeBytes)
    throw refused(`${file} changed during the upload`)
  return buffer
}

async function uploadParts(
  client: S3Client,
  { key, sizeBytes }: LocalFile,
  put: Put,
  signal: AbortSignal
): Promise<void> {
  const partBytes = Math.max(PART_BYTES, Math.ceil(sizeBytes / MAX_PARTS))
  const parts = Array.from({ length: Math.ceil(sizeBytes / partBytes) }, () => '')
  const request = { key, signal, tries: TRIES }
  const uploadId = await beginParts(client, request)
  try {
    await forEach([...parts.keys()], async (index) => {
      const [at, partNumber] = [index * partBytes, String(index + 1)]
      const etag = await put(at, Math.min(partBytes, sizeBytes - at), { partNumber, uploadId })
      const escaped = etag.replace(/[&<>]/g, (char) => `&#${char.charCodeAt(0)};`)
      parts[index] = `<Part><PartNumber>${partNumber}</PartNumber><ETag>${escaped}</ETag></Part>`
    })
    const content = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`
    const { xml } = await client.ask({ ...request, method: 'POST', query: { uploadId }, content })
    if (xml?.name !== 'CompleteMultipartUploadResult')
      throw serverFault(client.urlOf().host, `it did not confirm ${key}`)
  } catch (error) {
    await abortParts(client, key, uploadId)
    throw error
  }
}

async function beginParts(client: S3Client, request: { key: string; signal: AbortSignal }): Promise<string> {
  const { xml } = await client.ask({ ...request, method: 'POST', query: { uploads: '' } })
  const uploadId = textOf(xml, 'UploadId')
  if (uploadId === '') throw serverFault(client.urlOf().host, 'its answer is not that of an S3 server')
  return uploadId
}

/** Stores charge for the parts of unfinished uploads. Never rejects. */
async function abortParts(client: S3Client, key: string, uploadId: string): Promise<void> {
  await client
    .send({ method: 'DELETE', key, query: { uploadId }, signal: AbortSignal.timeout(ABORT_MS) })
    .catch(() => {})
}

/** Several at a time. After a failure nothing new begins, and it rejects once the running ones have ended. */
async function forEach<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const next = items.values()
  const failures: Error[] = []
  const worker = async (): Promise<void> => {
    for (const item of next) if (failures.length === 0) await work(item).catch((error: Error) => failures.push(error))
  }
  await Promise.all(Array.from({ length: CONCURRENCY }, worker))
  if (failures[0] !== undefined) throw failures[0]
}
