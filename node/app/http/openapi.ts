/** Makes the API's OpenAPI 3.1 document from the schemas that also check its requests. */
import type { Hono } from 'hono'
import * as z from 'zod'
import { exampleOf, EXAMPLES } from './examples.ts'
import { OPERATIONS, type Operation } from './operations.ts'
import { NAMED_SCHEMAS } from '../schema/named.ts'
import type { Taken } from './validate.ts'

/** A part of the document: a JSON Schema, for example. */
export type Json = Record<string, unknown>

const JSON_MEDIA = 'application/json'
const REF = '#/components/schemas/'

const ErrorSchema = z.object({ name: z.string(), code: z.string(), message: z.string(), hint: z.string() })
const FAILED = {
  name: 'NodeError',
  code: 'ERR_JOB_UNKNOWN',
  message: 'this node has no job j-00112233445566aa',
  hint: 'see `swarm job list`'
}
/** The response of every operation that fails. */
const FAILURE = {
  description: 'Error',
  content: { [JSON_MEDIA]: { schema: jsonSchema(ErrorSchema, 'output'), example: FAILED } }
}

/** By the names of operations. What a route takes is what it checks. */
export function takenBy(routes: Hono['routes']): Record<string, Taken> {
  const taken: Record<string, Taken> = {}
  for (const { method, path, handler } of routes) {
    const name = `${method} ${path.replace(/(?<=.)\/$/, '')}`
    taken[name] = { ...taken[name], ...(handler as { takes?: Taken }).takes }
  }
  return taken
}

/** @param version Swarm's @param routes those of `createApi` */
export function openApi(version: string, routes: Hono['routes']): Json {
  const taken = takenBy(routes)
  const names = new Map<string, string>()
  const schemas: Record<string, Json> = {}
  for (const [name, description, schema, io] of NAMED_SCHEMAS) {
    const made = jsonSchema(schema, io)
    schemas[name] = { description, ...withNames(made, names) }
    names.set(keyOf(made), name)
  }
  const paths: Record<string, Json> = {}
  for (const [key, operation] of Object.entries(OPERATIONS)) {
    const [method = '', path = ''] = key.split(' ')
    const name = path.replace(/:(\w+)/g, '{$1}')
    paths[name] = { ...paths[name], [method.toLowerCase()]: describe(key, operation, taken[key] ?? {}, names) }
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
    // Whoever can open the socket may do everything.
    security: [],
    paths,
    components: { schemas }
  }
}

function describe(
  key: string,
  [markdown, answer, status = 200, media = JSON_MEDIA]: Operation,
  { param, query, json, bytes }: Taken,
  names: ReadonlyMap<string, string>
): Json {
  // Relative links work only in the manual.
  const summary = markdown.replaceAll(/\[(.+?)\]\(.+?\)/g, '$1')
  const body = json ?? bytes
  const bodyMedia = json === undefined ? 'application/octet-stream' : JSON_MEDIA
  const given = EXAMPLES[key] ?? {}
  const content = (type: string, schema: z.ZodType | undefined, io: 'input' | 'output', example: unknown): Json => {
    const made = schema === undefined ? { type: 'object' } : jsonSchema(schema, io)
    return { [type]: { schema: partWithNames(made, names), example: example ?? exampleOf(made) } }
  }
  return {
    operationId: operationId(key),
    summary,
    parameters: [...parameters(param, 'path', given.params), ...parameters(query, 'query', given.query)],
    ...(body === undefined
      ? {}
      : { requestBody: { required: true, content: content(bodyMedia, body, 'input', given.body) } }),
    responses: {
      [status]: { description: summary, content: content(media, answer, 'output', given.answer) },
      '4XX': FAILURE,
      default: FAILURE
    }
  }
}

/** `GET /v1/jobs/:job/logs` → `getJobLogs` */
export function operationId(key: string): string {
  const words = key
    .toLowerCase()
    .replace(/ \/(v1\/)?/, '/')
    // One of several: `jobs/:job` → `job`
    .replaceAll(/(\w+?)(ies|s)?\/:\w+/g, (_, one: string, many = '') => (many === 'ies' ? `${one}y` : one))
    .split(/\W+/)
  return words.map((word, at) => (at === 0 ? word : word.charAt(0).toUpperCase() + word.slice(1))).join('')
}

function parameters(schema: z.ZodType | undefined, place: 'path' | 'query', given: Json = {}): Json[] {
  if (schema === undefined) return []
  const { properties = {}, required = [] } = jsonSchema(schema, 'input') as {
    properties?: Record<string, Json>
    required?: string[]
  }
  return Object.entries(properties).map(([name, type]) => {
    const isRequired = required.includes(name)
    const example = given[name] ?? (isRequired ? exampleOf(type, name) : undefined)
    return { name, in: place, required: isRequired, schema: type, ...(example === undefined ? {} : { example }) }
  })
}

function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): Json {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    io,
    unrepresentable: 'any',
    // A newer node may answer with more fields than this one.
    override: ({ jsonSchema: made }) => {
      if (io === 'output' && made.additionalProperties === false) delete made.additionalProperties
    }
  })
  return rest
}

/** Replaces schemas that have a name by references, so that what is made of the document has these names too. */
function withNames(schema: Json, names: ReadonlyMap<string, string>): Json {
  return Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, partWithNames(value, names)]))
}

function partWithNames(part: unknown, names: ReadonlyMap<string, string>): unknown {
  if (Array.isArray(part)) return part.map((each) => partWithNames(each, names))
  if (typeof part !== 'object' || part === null) return part
  const name = names.get(keyOf(part as Json))
  if (name === undefined) return withNames(part as Json, names)
  return { $ref: `${REF}${name}`, ...('description' in part ? { description: part.description } : {}) }
}

/** Descriptions are left out: the same schema can have others elsewhere. */
function keyOf({ description: _, ...schema }: Json): string {
  return JSON.stringify(schema)
}
