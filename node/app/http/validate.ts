/** Validates requests with zod, in the form that hono's typed client understands. */
import type { Context, Env, MiddlewareHandler, Next } from 'hono'
import * as z from 'zod'
import { decodeText, TextFileError } from '../../core/disk/text-file.ts'
import { parseExactly, RoundedNumberError } from '../../core/text/exact-json.ts'
import { nearestName } from '../../core/config/errors.ts'
import { type FieldPath, hasProtoKey, innerIssues, keysAt, PROTO_KEY_PROBLEM } from '../../core/text/schema-fields.ts'
import { ApiError } from '../schema/errors.ts'

type Target = 'json' | 'query' | 'param'

/** A route's request schemas, for the OpenAPI document. */
export type RequestSchemas = { [T in Target | 'bytes']?: z.ZodType }

/**
 * Middleware that validates one part of a request. The handler gets the result from `c.req.valid(target)`.
 * @throws ApiError 400 ERR_BAD_REQUEST naming the field and its accepted values
 */
export function accept<T extends Target, S extends z.ZodType>(
  target: T,
  schema: S
): MiddlewareHandler<Env, string, { in: { [K in T]: z.input<S> }; out: { [K in T]: z.output<S> } }> {
  const parse: MiddlewareHandler = async (c, next) => {
    c.req.addValidatedData(target, check(schema, await read(target, c.req)) as object)
    await next()
  }
  return Object.assign(parse, { takes: { [target]: schema } })
}

/** A no-op middleware that marks a route whose handler streams the raw body, for the OpenAPI document. */
export const acceptBytes = Object.assign(async (_: Context, next: Next) => await next(), {
  takes: { bytes: z.string() }
})

/** Validates a value outside of the route middleware. @throws as `accept` does */
export function check<S extends z.ZodType>(schema: S, value: unknown): z.output<S> {
  if (hasProtoKey(value)) throw new ApiError(400, 'ERR_BAD_REQUEST', PROTO_KEY_PROBLEM)
  const result = schema.safeParse(value)
  if (!result.success) throw new ApiError(400, 'ERR_BAD_REQUEST', problemText(schema, result.error))
  return result.data
}

interface RequestReader {
  arrayBuffer: () => Promise<ArrayBuffer>
  query: () => Record<string, string>
  param: () => Record<string, string>
}

async function read(target: Target, request: RequestReader): Promise<unknown> {
  if (target === 'query') return request.query()
  if (target === 'param') return request.param()
  try {
    return parseExactly(decodeText(new Uint8Array(await request.arrayBuffer()), 'the body'))
  } catch (cause) {
    if (cause instanceof TextFileError) throw new ApiError(400, 'ERR_BAD_REQUEST', cause.message, cause.hint, { cause })
    if (cause instanceof RoundedNumberError) throw new ApiError(400, 'ERR_BAD_REQUEST', cause.message, '', { cause })
    throw new ApiError(400, 'ERR_BAD_REQUEST', 'the body must be JSON', '', { cause })
  }
}

/** Names each problem, but never the value itself, which may be a secret. */
function problemText(schema: z.ZodType, error: z.ZodError): string {
  return error.issues
    .flatMap(innerIssues)
    .map((issue) => {
      const fieldPath = issue.path.join('.')
      const problem =
        issue.code === 'unrecognized_keys' ? unknownFieldText(schema, issue) : asRequirement(issue.message)
      return fieldPath === '' ? problem : `${fieldPath}: ${problem}`
    })
    .join('; ')
}

function unknownFieldText(schema: z.ZodType, { path, keys: [key = ''] }: z.core.$ZodIssueUnrecognizedKeys): string {
  const validKeys = keysAt(schema, path as FieldPath)
  const nearest = nearestName(key, validKeys)
  return `unknown field ${key}; ${nearest === undefined ? `accepted fields: ${validKeys.join(', ')}` : `did you mean ${nearest}?`}`
}

/**
 * Fields shared with YAML files have messages that only name the accepted values, such as `true or false`. This
 * prefixes those with "must be".
 */
function asRequirement(message: string): string {
  return /^([A-Z]|must )/.test(message) ? message : `must be ${message}`
}
