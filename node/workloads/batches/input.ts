/** The input file of a batch: what each line asks, and what is wrong with it, in the words of OpenAI. */
import { isUtf8 } from 'node:buffer'
import { hash } from 'node:crypto'
import { TextFileError } from '../../core/disk/text-file.ts'
import { fieldsIn } from '../../core/text/json.ts'
import { memberOf } from '../serving/gateway/json-member.ts'
import { MAX_BODY_BYTES } from '../serving/gateway/question.ts'
import type { BatchError } from './batch.ts'
import { type Line, textLinesOf } from './lines.ts'

/** What OpenAI takes. */
const MAX_REQUESTS = 50_000
/** Who has made the same mistake in all lines need not read them all. */
const MAX_ERRORS = 100

/** A line that was checked before. */
export interface Ask {
  customId: string
  /** JSON, as it was written. */
  body: Buffer
}

export type Input = { errors: BatchError[] } | { total: number; model: string }

/** @param faultOf says why a model cannot be asked. Undefined if it can */
export async function checkInput(
  path: string,
  endpoint: string,
  faultOf: (model: string) => string | undefined
): Promise<Input> {
  try {
    return await checkLines(path, endpoint, faultOf)
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error
    return {
      errors: [{ code: 'invalid_json_line', message: `${error.message}; ${error.hint}.`, param: null, line: null }]
    }
  }
}

async function checkLines(
  path: string,
  endpoint: string,
  faultOf: (model: string) => string | undefined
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
    const found = read(line, endpoint)
    const fail = (code: string, message: string, param: string): void =>
      void errors.push({ code, message, param, line: line.number })
    if ('code' in found) errors.push(found)
    else {
      const id = digestOf(found.customId)
      if (seen.has(id))
        fail('duplicate_custom_id', `The custom_id ${found.customId} is already used in an earlier line.`, 'custom_id')
      seen.add(id)
      const fault = model === undefined ? faultOf(found.model) : undefined
      if (fault !== undefined) fail('model_not_found', fault, 'body.model')
      else if (model !== undefined && found.model !== model)
        fail(
          'model_mismatch',
          `All requests in a batch must use the same model; the first uses ${model}.`,
          'body.model'
        )
      model ??= fault === undefined ? found.model : undefined
    }
    if (errors.length >= MAX_ERRORS) break
  }
  if (errors.length > 0) return { errors }
  if (model !== undefined) return { total: seen.size, model }
  return { errors: [{ code: 'empty_file', message: 'The file has no requests.', param: null, line: null }] }
}

/** The requests of a file that was checked. */
export async function* asksOf(path: string): AsyncGenerator<Ask> {
  for await (const { bytes } of textLinesOf(path, MAX_BODY_BYTES)) {
    const customId = bytes && fieldsIn(bytes)?.['custom_id']
    const body = typeof customId === 'string' ? memberOf(bytes as Buffer, 'body') : undefined
    if (body !== undefined) yield { customId: customId as string, body }
  }
}

function isBlank(bytes: Buffer): boolean {
  return bytes.every((byte) => byte <= 0x20)
}

/** Stands for a `custom_id`, which can be as long as it likes. */
export function digestOf(customId: string): string {
  return hash('sha1', customId, 'base64')
}

function read({ bytes, number: line }: Line, endpoint: string): { customId: string; model: string } | BatchError {
  const wrong = (code: string, message: string, param: string | null = null): BatchError => ({
    code,
    message,
    param,
    line
  })
  if (bytes === undefined)
    return wrong('invalid_request', `This line is longer than ${MAX_BODY_BYTES / 1024 / 1024} MiB.`)
  if (!isUtf8(bytes)) return wrong('invalid_json_line', 'This line is not UTF-8. Save the file as UTF-8.')
  const fields = fieldsIn(bytes)
  if (fields === undefined || Array.isArray(fields))
    return wrong('invalid_json_line', 'This line is not parseable as valid JSON.')
  const missing = ['custom_id', 'method', 'url', 'body'].find((name) => fields[name] === undefined)
  const missed = (name: string): BatchError =>
    wrong('missing_required_parameter', `Missing required parameter: '${name}'.`, name)
  if (missing !== undefined) return missed(missing)
  const { custom_id: customId, method, url, body } = fields
  if (typeof customId !== 'string' || customId === '')
    return wrong('invalid_request', 'The custom_id must be a string.', 'custom_id')
  if (method !== 'POST') return wrong('invalid_request', 'The method must be POST.', 'method')
  if (url !== endpoint)
    return wrong('url_mismatch', `The url must be the endpoint of the batch, which is ${endpoint}.`, 'url')
  if (typeof body !== 'object' || body === null || Array.isArray(body))
    return wrong('invalid_request', 'The body must be an object.', 'body')
  const { model, stream } = body as Record<string, unknown>
  if (model === undefined) return missed('body.model')
  if (typeof model !== 'string') return wrong('invalid_request', 'The model must be a string.', 'body.model')
  if (stream === true)
    return wrong('invalid_request', 'A batch cannot stream: omit the stream parameter.', 'body.stream')
  return { customId, model }
}
