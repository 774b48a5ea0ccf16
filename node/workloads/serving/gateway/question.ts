/**
 * Reads and parses request bodies. A body is buffered in full, so that the request can be retried on another replica.
 */
import type { IncomingMessage } from 'node:http'
import type { Refusal } from '../../base/api-errors.ts'
import { eachPart } from './each-part.ts'
import { withMember } from './json-member.ts'
import type { InferenceBody } from './meter.ts'
import { MAX_BODY_BYTES } from '../../base/body-limits.ts'

const BRACE = 0x7b

/** Returns the body if all of it arrived with the headers, as most do. Returns undefined if more data is pending. */
export function readBufferedBody(req: IncomingMessage): Buffer | undefined {
  const { 'content-length': length = 0, 'transfer-encoding': encoding } = req.headers
  if (encoding !== undefined || Number(length) !== req.readableLength || req.readableLength > MAX_BODY_BYTES)
    return undefined
  const body = (req.read() as Buffer | null) ?? Buffer.alloc(0)
  // Node does not read the connection's next request until this one has ended.
  req.resume()
  return body
}

/**
 * Returns undefined if the body is too large. It is still drained, because many clients read the response only after
 * sending everything.
 */
export async function readRequestBody(req: IncomingMessage): Promise<Buffer | undefined> {
  const parts: Buffer[] = []
  let size = 0
  await eachPart(req, (part) => {
    size += part.length
    if (size <= MAX_BODY_BYTES) parts.push(part)
    else parts.length = 0
  })
  return size > MAX_BODY_BYTES ? undefined : Buffer.concat(parts)
}

function isForm({ headers }: IncomingMessage): boolean {
  return headers['content-type']?.startsWith('multipart/form-data') === true
}

/** Also detects JSON without its content type, since curl sends `application/x-www-form-urlencoded` by default. */
function isJson({ headers: { 'content-type': type } }: IncomingMessage, body: Buffer): boolean {
  if (type?.startsWith('application/json') === true) return true
  return (type === undefined || type.startsWith('application/x-www-form-urlencoded')) && body[0] === BRACE
}

/** The byte range of the `model` value in a multipart form. Forms are used for audio transcription and images. */
function findModelField(form: Buffer): { start: number; end: number } | undefined {
  const field = form.indexOf('form-data; name="model"')
  const headersEnd = field < 0 ? -1 : form.indexOf('\r\n\r\n', field)
  const end = headersEnd < 0 ? -1 : form.indexOf('\r\n--', headersEnd + 4)
  return end < 0 ? undefined : { start: headersEnd + 4, end }
}

/** Returns the request body with its model replaced. */
export function withModel(req: IncomingMessage, body: Buffer, model: string): Buffer {
  const range = isForm(req) ? findModelField(body) : undefined
  if (range === undefined) return withMember(body, 'model', JSON.stringify(model))
  return Buffer.concat([body.subarray(0, range.start), Buffer.from(model), body.subarray(range.end)])
}

/**
 * Parses the body. Returns undefined if it is neither a JSON object nor a form with a model. `invalidJsonError` reports
 * invalid JSON.
 */
export function parseInferenceBody(req: IncomingMessage, body: Buffer): InferenceBody | undefined {
  if (isForm(req)) {
    const range = findModelField(body)
    return range && { model: body.toString('utf8', range.start, range.end) }
  }
  if (!isJson(req, body)) return undefined
  try {
    const value: unknown = JSON.parse(body.toString('utf8'))
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined
    const { model, ...others } = value as Record<string, unknown>
    return typeof model === 'string' ? { ...others, model } : others
  } catch {
    return undefined
  }
}

/** The refusal for a body that should be JSON and cannot be parsed. */
export function invalidJsonError(req: IncomingMessage, body: Buffer): Refusal | undefined {
  if (body.length === 0 || !isJson(req, body)) return undefined
  try {
    JSON.parse(body.toString('utf8'))
    return undefined
  } catch (error) {
    return { status: 400, code: 'invalid_json', message: `the body is not valid JSON: ${(error as Error).message}` }
  }
}

/** The request's prompt as text, for prefix matching. */
export function promptOf({ messages, prompt }: InferenceBody = {}): string {
  if (messages !== undefined) return JSON.stringify(messages)
  return typeof prompt === 'string' ? prompt : ''
}

/** The approximate length of a request's text, excluding embedded images and audio. */
export function textLengthOf(req: IncomingMessage, body: Buffer): number {
  if (isForm(req)) return 0
  let length = body.length
  for (let at = body.indexOf(';base64,'); at >= 0; at = body.indexOf(';base64,', at + 1)) {
    const end = body.indexOf('"', at)
    length -= (end < 0 ? body.length : end) - at
  }
  return length
}
