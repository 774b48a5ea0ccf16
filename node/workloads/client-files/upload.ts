/** Receives a multipart file upload from a browser or an OpenAI client, and streams it to disk. */
import { type FileHandle, open } from 'node:fs/promises'
import { BATCH_FILE_TTL_S, type ClientFiles, type FileObject } from './client-files.ts'
import { readForm } from './form.ts'
import { RefusedError } from '../base/api-errors.ts'

const MIB = 1024 * 1024
/** OpenAI's size limit for batch files. */
const MAX_BATCH_BYTES = 200 * MIB
/** The size limit for all other files. Fine-tuning files are validated while the client waits. */
const MAX_FILE_BYTES = 100 * MIB
/** The allowed range of `expires_after`: one hour to thirty days, as at OpenAI. */
const MIN_TTL_S = 3600
const MAX_TTL_S = BATCH_FILE_TTL_S

/** Validates an uploaded file on disk. Throws a `RefusedError` if it cannot be used. */
export type Check = (path: string, file: { filename: string; purpose: string }) => Promise<void>

/**
 * Stores the request's file.
 * @param owner the digest of the client's API key, or '' for local clients
 * @throws RefusedError
 */
export async function receiveUpload(
  files: ClientFiles,
  request: Request,
  owner: string,
  check: Check
): Promise<FileObject> {
  // Filled in once the complete form has arrived, because the file may precede the other fields.
  const file = { filename: '', purpose: '', owner, keptS: undefined as number | undefined }
  return await files.store(file, async (path) => {
    const { fields, upload } = await readForm(request, async (content) => await write(path, content))
    if (upload === undefined) throw new RefusedError(400, 'invalid_request', 'the file field contains no file', 'file')
    const { filename, bytes } = upload
    file.filename = filename
    file.purpose = fields.get('purpose') ?? ''
    if (file.purpose === '')
      throw new RefusedError(400, 'invalid_request', 'the purpose field is missing; use batch or fine-tune', 'purpose')
    const isBatch = file.purpose === 'batch'
    if (owner !== '' && !isBatch)
      throw new RefusedError(403, 'not_allowed', 'this API key can only upload files with the purpose batch', 'purpose')
    const sizeLimit = isBatch ? MAX_BATCH_BYTES : MAX_FILE_BYTES
    if (bytes > sizeLimit) throw tooLarge(sizeLimit)
    file.keptS = parseTtlS(fields.get('expires_after[seconds]')) ?? (isBatch ? BATCH_FILE_TTL_S : undefined)
    await check(path, file)
    return bytes
  })
}

/**
 * Writes the upload up to the largest size limit, and returns its full size. The rest is still read, because many
 * clients read the response only after sending everything.
 */
async function write(path: string, content: AsyncIterable<Buffer>): Promise<number> {
  let bytes = 0
  const file: FileHandle = await open(path, 'wx', 0o600)
  try {
    for await (const chunk of content) {
      bytes += chunk.length
      if (bytes <= MAX_BATCH_BYTES) await file.writeFile(chunk)
    }
    await file.datasync()
  } finally {
    await file.close()
  }
  return bytes
}

/**
 * Reads a body as text, or returns undefined if it exceeds `maxBytes`. It is always read to its end, because many
 * clients read the response only after sending everything.
 */
export async function textOf(
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  maxBytes: number
): Promise<string | undefined> {
  const parts: Uint8Array[] = []
  let size = 0
  for await (const chunk of content) {
    size += chunk.length
    if (size <= maxBytes) parts.push(chunk)
  }
  return size > maxBytes ? undefined : Buffer.concat(parts).toString('utf8')
}

/** Parses `expires_after[seconds]`. @throws RefusedError */
function parseTtlS(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const seconds = Number(text)
  if (Number.isInteger(seconds) && seconds >= MIN_TTL_S && seconds <= MAX_TTL_S) return seconds
  const message = `expires_after.seconds must be a whole number from ${MIN_TTL_S} to ${MAX_TTL_S}`
  throw new RefusedError(400, 'invalid_value', message, 'expires_after.seconds')
}

function tooLarge(maxBytes: number): RefusedError {
  const message = `the upload is limited to ${maxBytes / MIB} MiB; split it into several files`
  return new RefusedError(413, 'file_too_large', message, 'file')
}
