/** Parses and validates a batch's input file, with OpenAI's error codes. */
import { hash } from 'node:crypto'
import { TextFileError } from '../../core/disk/text-file.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { memberOf } from '../serving/gateway/json-member.ts'
import { MAX_BODY_BYTES } from '../base/body-limits.ts'
import type { BatchError } from './batch.ts'
import { type Line, textLinesOf } from './lines.ts'

/** OpenAI's limit. */
const MAX_REQUESTS = 50_000
/** Limits the error list, because the same mistake is often repeated on every line. */
const MAX_ERRORS = 100

/** One request from a validated input file. */
export interface BatchRequest {
  customId: string
  /** The JSON body, byte for byte as in the file. */
  body: Buffer
}

export type Input = { errors: BatchError[] } | { total: number; model: string }

/**
 * Validates an input file.
 * @param modelErrorOf returns why a model cannot be used, or undefined if it can
 */
export async function checkInput(
  path: string,
  endpoint: string,
  modelErrorOf: (model: string) => string | undefined
): Promise<Input> {
  try {
    return await checkLines(path, endpoint, modelErrorOf)
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error
    const message = `${error.message}; ${error.hint}.`
    return { errors: [{ code: 'invalid_json_line', message, param: null, line: error.line }] }
  }
}

async function checkLines(
  path: string,
  endpoint: string,
  modelErrorOf: (model: string) => string | undefined
): Promise<Input> {
  const errors: BatchError[] = []
  const seen = new Set<string>()
  let model: string | undefined
  for await (const line of textLinesOf(path, MAX_BODY_BYTES)) {
    if (line.bytes !== undefined && isBlank(line.bytes)) continue
    if (seen.size === MAX_REQUESTS) {
      const message = `The batch has more than ${MAX_REQUESTS} requests. Split it into several batches.`
      return { errors: [{ code: 'too_many_tasks', message, param: null, line: null }] }
    }
    const parsed = parseLine(line, endpoint)
    const fail = (code: string, message: string, param: string): void =>
      void errors.push({ code, message, param, line: line.number })
    if ('code' in parsed) errors.push(parsed)
    else {
      const id = digestOf(parsed.customId)
      if (seen.has(id))
        fail('duplicate_custom_id', `The custom_id ${parsed.customId} is already used in an earlier line.`, 'custom_id')
      seen.add(id)
      const modelError = model === undefined ? modelErrorOf(parsed.model) : undefined
      if (modelError !== undefined) fail('model_not_found', modelError, 'body.model')
      else if (model !== undefined && parsed.model !== model)
        fail(
          'model_mismatch',
          `All requests in a batch must use the same model; the first uses ${model}.`,
          'body.model'
        )
      model ??= modelError === undefined ? parsed.model : undefined
    }
    if (errors.length >= MAX_ERRORS) break
  }
  if (errors.length > 0) return { errors }
  if (model !== undefined) return { total: seen.size, model }
  return { errors: [{ code: 'empty_file', message: 'The file has no requests.', param: null, line: null }] }
}

/** Yields the requests of a validated file. */
export async function* readBatchRequests(path: string): AsyncGenerator<BatchRequest> {
  for await (const { bytes } of textLinesOf(path, MAX_BODY_BYTES)) {
    const customId = bytes && tryParseJsonObject(bytes)?.['custom_id']
    const body = typeof customId === 'string' ? memberOf(bytes as Buffer, 'body') : undefined
    if (body !== undefined) yield { customId: customId as string, body }
  }
}

function isBlank(bytes: Buffer): boolean {
  return bytes.every((byte) => byte <= 0x20)
}

/** A fixed-size key for a `custom_id`, which can be arbitrarily long. */
export function digestOf(customId: string): string {
  return hash('sha1', customId, 'base64')
}

function parseLine({ bytes, number: line }: Line, endpoint: string): { customId: string; model: string } | BatchError {
  const lineError = (code: string, message: string, param: string | null = null): BatchError => ({
    code,
    message,
    param,
    line
  })
  if (bytes === undefined)
    return lineError('invalid_request', `This line is longer than ${MAX_BODY_BYTES / 1024 / 1024} MiB.`)
  const fields = tryParseJsonObject(bytes)
  if (fields === undefined || Array.isArray(fields))
    return lineError('invalid_json_line', 'This line is not parseable as valid JSON.')
  const missing = ['custom_id', 'method', 'url', 'body'].find((name) => fields[name] === undefined)
  const missingParameterError = (name: string): BatchError =>
    lineError('missing_required_parameter', `Missing required parameter: '${name}'.`, name)
  if (missing !== undefined) return missingParameterError(missing)
  const { custom_id: customId, method, url, body } = fields
  if (typeof customId !== 'string' || customId === '')
    return lineError('invalid_request', 'The custom_id must be a string.', 'custom_id')
  if (method !== 'POST') return lineError('invalid_request', 'The method must be POST.', 'method')
  if (url !== endpoint)
    return lineError('url_mismatch', `The url must be the endpoint of the batch, which is ${endpoint}.`, 'url')
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return lineError('invalid_request', 'The body must be an object.', 'body')
  const { model, stream } = body as Record<string, unknown>
  if (model === undefined) return missingParameterError('body.model')
  if (typeof model !== 'string') return lineError('invalid_request', 'The model must be a string.', 'body.model')
  if (stream === true)
    return lineError('invalid_request', 'A batch cannot stream: omit the stream parameter.', 'body.stream')
  return { customId, model }
}
