/** Generates the API's OpenAPI 3.1 document from the schemas that validate its requests. */
import type { Hono } from 'hono'
import * as z from 'zod'
import { exampleOf, EXAMPLES } from './examples.ts'
import { OPERATIONS, type Operation } from './operations.ts'
import { NAMED_SCHEMAS } from '../schema/named.ts'
import type { RequestSchemas } from './validate.ts'

/** A JSON object within the document, such as a JSON Schema. */
export type Json = Record<string, unknown>

const JSON_MEDIA = 'application/json'
const REF = '#/components/schemas/'

const SecretFileSchema = z.object({ file: z.string(), kinds: z.array(z.string()), id: z.string() })
const ErrorSchema = z.object({
  name: z.string(),
  code: z.string(),
  message: z.string(),
  hint: z.string(),
  secrets: z.array(SecretFileSchema).optional().describe('with `ERR_SECRET`: the files that stopped the upload')
})
const ERROR_EXAMPLE = {
  name: 'NodeError',
  code: 'ERR_JOB_UNKNOWN',
  message: 'this node has no job j-00112233445566aa',
  hint: 'see `swarm job list`'
}
/** The error response that all operations share. */
const ERROR_RESPONSE = {
  description: 'Error',
  content: { [JSON_MEDIA]: { schema: jsonSchema(ErrorSchema, 'output'), example: ERROR_EXAMPLE } }
}

/** Collects the request schemas from each route's validators, keyed by operation name. */
export function requestSchemasOf(routes: Hono['routes']): Record<string, RequestSchemas> {
  const requestSchemas: Record<string, RequestSchemas> = {}
  for (const { method, path, handler } of routes) {
    const name = `${method} ${path.replace(/(?<=.)\/$/, '')}`
    requestSchemas[name] = { ...requestSchemas[name], ...(handler as { takes?: RequestSchemas }).takes }
  }
  return requestSchemas
}

/**
 * @param version Swarm's version
 * @param routes the routes of `createApi`
 */
export function openApi(version: string, routes: Hono['routes']): Json {
  const requestSchemas = requestSchemasOf(routes)
  const names = new Map<string, string>()
  const schemas: Record<string, Json> = {}
  for (const [name, description, schema, io] of NAMED_SCHEMAS) {
    const generated = jsonSchema(schema, io)
    schemas[name] = { description, ...withRefs(generated, names) }
    names.set(keyOf(generated), name)
  }
  const paths: Record<string, Json> = {}
  for (const [key, operation] of Object.entries(OPERATIONS)) {
    const [method = '', path = ''] = key.split(' ')
    const name = path.replace(/:(\w+)/g, '{$1}')
    paths[name] = {
      ...paths[name],
      [method.toLowerCase()]: describeOperation(key, operation, requestSchemas[key] ?? {}, names)
    }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Swarm node',
      version,
      description: 'The local API of a Swarm node, served on the unix socket in its data directory.',
      license: { name: 'Apache 2.0', identifier: 'Apache-2.0' }
    },
    servers: [{ url: 'http://localhost' }],
    // No authentication scheme: anyone who can open the socket has full access.
    security: [],
    paths,
    components: { schemas }
  }
}

function describeOperation(
  key: string,
  [markdown, responseSchema, status = 200, media = JSON_MEDIA]: Operation,
  { param, query, json, bytes }: RequestSchemas,
  names: ReadonlyMap<string, string>
): Json {
  // Strip the links, which are relative and work only in the manual.
  const summary = markdown.replaceAll(/\[(.+?)\]\(.+?\)/g, '$1')
  const body = json ?? bytes
  const bodyMedia = json === undefined ? 'application/octet-stream' : JSON_MEDIA
  const examples = EXAMPLES[key] ?? {}
  const content = (type: string, schema: z.ZodType | undefined, io: 'input' | 'output', example: unknown): Json => {
    const generated = schema === undefined ? { type: 'object' } : jsonSchema(schema, io)
    return { [type]: { schema: valueWithRefs(generated, names), example: example ?? exampleOf(generated) } }
  }
  return {
    operationId: operationId(key),
    summary,
    parameters: [...parameters(param, 'path', examples.params), ...parameters(query, 'query', examples.query)],
    ...(body === undefined
      ? {}
      : { requestBody: { required: true, content: content(bodyMedia, body, 'input', examples.body) } }),
    responses: {
      [status]: { description: summary, content: content(media, responseSchema, 'output', examples.answer) },
      '4XX': ERROR_RESPONSE,
      default: ERROR_RESPONSE
    }
  }
}

/** `GET /v1/jobs/:job/logs` → `getJobLogs` */
export function operationId(key: string): string {
  const words = key
    .toLowerCase()
    .replace(/ \/(v1\/)?/, '/')
    // Singularize a collection that is followed by an ID: `jobs/:job` → `job`
    .replaceAll(/(\w+?)(ies|s)?\/:\w+/g, (_, stem: string, pluralSuffix = '') =>
      pluralSuffix === 'ies' ? `${stem}y` : stem
    )
    .split(/\W+/)
  return words.map((word, at) => (at === 0 ? word : word.charAt(0).toUpperCase() + word.slice(1))).join('')
}

function parameters(schema: z.ZodType | undefined, location: 'path' | 'query', examples: Json = {}): Json[] {
  if (schema === undefined) return []
  const { properties = {}, required = [] } = jsonSchema(schema, 'input') as {
    properties?: Record<string, Json>
    required?: string[]
  }
  return Object.entries(properties).map(([name, type]) => {
    const isRequired = required.includes(name)
    const example = examples[name] ?? (isRequired ? exampleOf(type, name) : undefined)
    return { name, in: location, required: isRequired, schema: type, ...(example === undefined ? {} : { example }) }
  })
}

function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): Json {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    io,
    unrepresentable: 'any',
    // Allow extra fields in responses, since a newer node may add some.
    override: ({ jsonSchema: generated }) => {
      if (io === 'output' && generated.additionalProperties === false) delete generated.additionalProperties
    }
  })
  return rest
}

/** Replaces named schemas with `$ref`s, so that generated clients use the same names. */
function withRefs(schema: Json, names: ReadonlyMap<string, string>): Json {
  return Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, valueWithRefs(value, names)]))
}

function valueWithRefs(part: unknown, names: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(part)) return part.map((each) => valueWithRefs(each, names))
  if (typeof part !== 'object' || part === null) return part
  const name = names.get(keyOf(part as Json))
  if (name === undefined) return withRefs(part as Json, names)
  return { $ref: `${REF}${name}`, ...('description' in part ? { description: part.description } : {}) }
}

/** A schema's identity. It ignores the description, which can differ between uses of the same schema. */
function keyOf({ description: _, ...schema }: Json): string {
  return JSON.stringify(schema)
}
