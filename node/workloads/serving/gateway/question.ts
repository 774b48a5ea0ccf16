/** The body of a request: read whole, so that another replica can get it too, and understood as far as it matters here. */
import type { IncomingMessage } from 'node:http'
import type { Refusal } from '../../base/api-errors.ts'
import { eachPart } from './each-part.ts'
import { withMember } from './json-member.ts'
import type { Question } from './meter.ts'

/** Enough for many pictures in a prompt, and for what OpenAI's own API takes. */
export const MAX_BODY_BYTES = 64 * 1024 * 1024
const BRACE = 0x7b

/** The whole body if it has come with the head, as most do. Undefined if more is to come. */
export function bodyAtHand(req: IncomingMessage): Buffer | undefined {
  const { 'content-length': length = 0, 'transfer-encoding': encoding } = req.headers
  if (encoding !== undefined || Number(length) !== req.readableLength || req.readableLength > MAX_BODY_BYTES)
    return undefined
  const body = (req.read() as Buffer | null) ?? Buffer.alloc(0)
  // Node waits for the end of this request before it takes the next one from the connection.
  req.resume()
  return body
}

/** Undefined if it is too large. It is read to its end all the same, because many clients look for an answer only then. */
export async function bodyOf(req: IncomingMessage): Promise<Buffer | undefined> {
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

/** Also without the header that says so: curl sends another one by itself. */
function isJson({ headers: { 'content-type': type } }: IncomingMessage, body: Buffer): boolean {
  if (type?.startsWith('application/json') === true) return true
  return (type === undefined || type.startsWith('application/x-www-form-urlencoded')) && body[0] === BRACE
}

/** Where the field `model` of a form has its value. Forms come with recordings to transcribe, and with pictures. */
function modelIn(form: Buffer): { start: number; end: number } | undefined {
  const field = form.indexOf('form-data; name="model"')
  const head = field < 0 ? -1 : form.indexOf('\r\n\r\n', field)
  const end = head < 0 ? -1 : form.indexOf('\r\n--', head + 4)
  return end < 0 ? undefined : { start: head + 4, end }
}

/** The same question with another model. */
export function withModel(req: IncomingMessage, body: Buffer, model: string): Buffer {
  const place = isForm(req) ? modelIn(body) : undefined
  if (place === undefined) return withMember(body, 'model', JSON.stringify(model))
  return Buffer.concat([body.subarray(0, place.start), Buffer.from(model), body.subarray(place.end)])
}

/** Undefined if it is no JSON object, for which `faultOf` has the reason. */
export function questionOf(req: IncomingMessage, body: Buffer): Question | undefined {
  if (isForm(req)) {
    const place = modelIn(body)
    return place && { model: body.toString('utf8', place.start, place.end) }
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
export function faultOf(req: IncomingMessage, body: Buffer): Refusal | undefined {
  if (body.length === 0 || !isJson(req, body)) return undefined
  try {
    JSON.parse(body.toString('utf8'))
    return undefined
  } catch (error) {
    return { status: 400, code: 'invalid_json', message: `the body is not valid JSON: ${(error as Error).message}` }
  }
}

/** The text that engines read first. */
export function promptOf({ messages, prompt }: Question = {}): string {
  if (messages !== undefined) return JSON.stringify(messages)
  return typeof prompt === 'string' ? prompt : ''
}

/** About how long the text of a question is, without pictures and recordings in it. */
export function textLengthOf(req: IncomingMessage, body: Buffer): number {
  if (isForm(req)) return 0
  let length = body.length
  for (let at = body.indexOf(';base64,'); at >= 0; at = body.indexOf(';base64,', at + 1)) {
    const end = body.indexOf('"', at)
    length -= (end < 0 ? body.length : end) - at
  }
  return length
}
