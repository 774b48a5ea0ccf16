/** Reads a multipart form as browsers and OpenAI's clients send it. The file is streamed, so it need not fit into memory. */
import type { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { Busboy, type BusboyInstance } from '@fastify/busboy'
import { RefusedError } from '../base/api-errors.ts'

const MAX_HEADER_BYTES = 16 * 1024
const MAX_FIELD_BYTES = 1024

export interface Form {
  /** A value that exceeds the size limit is replaced with an empty string. */
  fields: Map<string, string>
  /** The first file in the field `file`, if there is one. */
  upload: { filename: string; bytes: number } | undefined
}

/**
 * Reads the whole request even if `save` fails, because many clients only read the response after they have sent everything.
 * @param save stores the file, and returns its size
 * @throws RefusedError if the body is not a multipart form, or is incomplete
 */
export async function readForm(
  { headers, body }: Request,
  save: (content: AsyncIterable<Buffer>) => Promise<number>
): Promise<Form> {
  const parser = parserFor(headers.get('content-type') ?? '')
  const fields = new Map<string, string>()
  let file: { stream: Readable; filename: string; saved: Promise<number> } | undefined
  parser.on('field', (name, value, _, isTruncated) => void fields.set(name, isTruncated ? '' : value))
  parser.on('file', (name, stream, filename) => {
    // The parser reports the same error.
    stream.on('error', () => {})
    if (name !== 'file' || file !== undefined || parser.destroyed) return void stream.resume()
    file = { stream, filename, saved: save(stream.iterator({ destroyOnReturn: false })) }
    file.saved.catch(() => stream.resume())
  })
  try {
    await pipeline(body ?? [], parser)
  } catch {
    file?.stream.destroy()
    await Promise.allSettled([file?.saved])
    throw invalidFormError('it ends too early')
  }
  return { fields, upload: file && { filename: unescapeFilename(file.filename), bytes: await file.saved } }
}

function parserFor(contentType: string): BusboyInstance {
  // Busboy would also accept a URL-encoded form, which cannot contain a file.
  if (/^multipart\/form-data\b/i.test(contentType)) {
    try {
      return new Busboy({
        headers: { 'content-type': contentType },
        preservePath: true,
        isPartAFile: (_name, _type, filename) => filename !== undefined,
        limits: { fieldSize: MAX_FIELD_BYTES, headerSize: MAX_HEADER_BYTES }
      })
    } catch {
      // The content type has no usable boundary.
    }
  }
  throw invalidFormError('send it as multipart/form-data, with the fields file and purpose')
}

/** Browsers percent-encode quotes and line breaks in file names, and nothing else. */
function unescapeFilename(filename: string): string {
  return filename.replaceAll(/%(22|0A|0D)/gi, (code) => decodeURIComponent(code))
}

function invalidFormError(why: string): RefusedError {
  return new RefusedError(400, 'invalid_request', `the form cannot be read: ${why}`)
}
