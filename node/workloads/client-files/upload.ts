/** Takes an upload in the form in which browsers and OpenAI's clients send files. It goes to the disk while it comes. */
import { type FileHandle, open } from 'node:fs/promises'
import { BATCH_FILE_S, type ClientFiles, type FileObject } from './client-files.ts'
import { readForm } from './form.ts'
import { RefusedError } from '../base/api-errors.ts'

const MIB = 1024 * 1024
/** What OpenAI takes for a batch. */
const MAX_BATCH_BYTES = 200 * MIB
/** Of all others. Those for fine-tuning are checked while the client waits. */
const MAX_FILE_BYTES = 100 * MIB
/** An hour and thirty days, as for OpenAI. */
const LEAST_KEPT_S = 3600
const MOST_KEPT_S = BATCH_FILE_S

/** Looks into a file that is on the disk. Throws a `RefusedError` if it cannot be used. */
export type Check = (path: string, file: { filename: string; purpose: string }) => Promise<void>

/** @throws RefusedError */
export async function receive(files: ClientFiles, request: Request, owner: string, check: Check): Promise<FileObject> {
  // It is known when all of the form has come, and the file may stand first.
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
    const most = isBatch ? MAX_BATCH_BYTES : MAX_FILE_BYTES
    if (bytes > most) throw tooLarge(most)
    file.keptS = keptS(fields.get('expires_after[seconds]')) ?? (isBatch ? BATCH_FILE_S : undefined)
    await check(path, file)
    return bytes
  })
}

/** Writes no more than anybody may send. The rest is read all the same, because many clients look for an answer only then. */
async function write(path: string, content: AsyncIterable<Buffer>): Promise<number> {
  let bytes = 0
  const file: FileHandle = await open(path, 'wx', 0o600)
  try {
    for await (const piece of content) {
      bytes += piece.length
      if (bytes <= MAX_BATCH_BYTES) await file.writeFile(piece)
    }
    await file.datasync()
  } finally {
    await file.close()
  }
  return bytes
}

/** Undefined if it is longer. It is read to its end all the same, because many clients look for an answer only then. */
export async function textOf(
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  maxBytes: number
): Promise<string | undefined> {
  const parts: Uint8Array[] = []
  let size = 0
  for await (const piece of content) {
    size += piece.length
    if (size <= maxBytes) parts.push(piece)
  }
  return size > maxBytes ? undefined : Buffer.concat(parts).toString('utf8')
}

/** @throws RefusedError */
function keptS(written: string | undefined): number | undefined {
  if (written === undefined) return undefined
  const seconds = Number(written)
  if (Number.isInteger(seconds) && seconds >= LEAST_KEPT_S && seconds <= MOST_KEPT_S) return seconds
  const message = `expires_after.seconds must be a whole number from ${LEAST_KEPT_S} to ${MOST_KEPT_S}`
  throw new RefusedError(400, 'invalid_value', message, 'expires_after.seconds')
}

function tooLarge(maxBytes: number): RefusedError {
  const message = `the upload is limited to ${maxBytes / MIB} MiB; split it into several files`
  return new RefusedError(413, 'file_too_large', message, 'file')
}
