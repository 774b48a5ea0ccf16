/**
 * Generates the types of `swarm/client` from the OpenAPI document, which comes from the schemas that validate a node's
 * requests. The types are self-contained: users need neither zod nor Swarm's own code to compile against them.
 */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { createApi } from '../node/app/http/app.ts'
import type { ApiContext } from '../node/app/http/context.ts'
import { openApi } from '../node/app/http/openapi.ts'
import { ROOT } from './root.ts'

export const CLIENT_TYPES = 'node/app/client/types.ts'

/** The subset of JSON Schema that determines types. */
interface Schema {
  $ref?: string
  type?: string | string[]
  const?: unknown
  enum?: unknown[]
  anyOf?: Schema[]
  oneOf?: Schema[]
  allOf?: Schema[]
  items?: Schema
  properties?: Record<string, Schema>
  required?: string[]
  additionalProperties?: Schema | boolean
  propertyNames?: Schema
  description?: string
}

type Content = Record<string, { schema: Schema }>

interface Operation {
  summary: string
  parameters: Array<{ name: string; in: 'path' | 'query'; required: boolean; schema: Schema }>
  requestBody?: { content: Content }
  responses: Record<string, { content: Content }>
}

interface Document {
  paths: Record<string, Record<string, Operation>>
  components: { schemas: Record<string, Schema> }
}

const PRIMITIVE_TYPES: Readonly<Record<string, string>> = {
  integer: 'number',
  number: 'number',
  string: 'string',
  boolean: 'boolean',
  null: 'null'
}

/** The HTTP status of a protocol upgrade, which has no response body. */
const SWITCHING_PROTOCOLS = '101'

/** An interface extends another only if they share this many fields. Fewer could match by coincidence. */
const MIN_SHARED_FIELDS = 5

/** An object's field declarations, keyed by field name. */
type Fields = ReadonlyMap<string, string>

/** The interfaces that have been written so far. */
const interfaces = new Map<string, Fields>()

function typeOf(schema: Schema): string {
  const { $ref, type, enum: values, items = {}, anyOf, oneOf, allOf } = schema
  if ($ref !== undefined) return $ref.split('/').at(-1) ?? ''
  if (schema.const !== undefined) return JSON.stringify(schema.const)
  if (values !== undefined) return values.map((value) => JSON.stringify(value)).join(' | ')
  const variants = anyOf ?? oneOf
  if (variants !== undefined) return [...new Set(variants.map(typeOf))].join(' | ')
  if (allOf !== undefined) return allOf.map((subschema) => `(${typeOf(subschema)})`).join(' & ')
  if (Array.isArray(type)) return type.map((each) => typeOf({ ...schema, type: each })).join(' | ')
  if (type === 'array') return `Array<${typeOf(items)}>`
  return type === 'object' ? objectOf(schema) : (PRIMITIVE_TYPES[type ?? ''] ?? 'unknown')
}

function objectOf(schema: Schema): string {
  const { properties = {}, additionalProperties, propertyNames } = schema
  const valueType = typeof additionalProperties === 'object' ? typeOf(additionalProperties) : undefined
  if (valueType === undefined || Object.keys(properties).length > 0) return partsOf(schema).join(' & ')
  return propertyNames?.enum === undefined
    ? `Record<string, ${valueType}>`
    : `Partial<Record<${typeOf(propertyNames)}, ${valueType}>>`
}

function fieldsOf({ properties = {}, required = [], additionalProperties }: Schema): Fields {
  const fields = new Map(
    Object.entries(properties).map(([name, schema]) => [
      name,
      `${comment(schema.description)}${field(name, required.includes(name), typeOf(schema))}`
    ])
  )
  if (typeof additionalProperties === 'object' && typeOf(additionalProperties) === 'unknown')
    fields.set('', '[field: string]: unknown')
  return fields
}

/**
 * The parts of an object type: an earlier interface to extend, if the object repeats most of its fields, followed by
 * the remaining fields.
 */
function partsOf(schema: Schema): string[] {
  const fields = fieldsOf(schema)
  for (const [base, inherited] of interfaces) {
    const omitted = [...inherited.keys()].filter((name) => fields.get(name) !== inherited.get(name))
    const shared = inherited.size - omitted.length
    if (shared < MIN_SHARED_FIELDS || shared < 2 * omitted.length || inherited.has('')) continue
    const ownFields = [...fields].filter(([name, text]) => inherited.get(name) !== text).map(([, text]) => text)
    return [omitted.length === 0 ? base : `Omit<${base}, ${typeOf({ enum: omitted })}>`, `{\n${ownFields.join('\n')} }`]
  }
  return [`{\n${[...fields.values()].join('\n')} }`]
}

function declarationOf(name: string, schema: Schema): string {
  if (schema.properties === undefined) return `type ${name} = ${typeOf(schema)}`
  const parts = partsOf(schema)
  interfaces.set(name, fieldsOf(schema))
  return `interface ${name} ${parts.length > 1 ? 'extends ' : ''}${parts.join(' ')}`
}

function field(name: string, isRequired: boolean, type: string): string {
  return `${JSON.stringify(name)}${isRequired ? '' : '?'}: ${type}${isRequired ? '' : ' | undefined'}`
}

function comment(text: string | undefined): string {
  return text === undefined ? '' : `/** ${text.replaceAll('*/', '*\\/')} */\n`
}

function operationOf(method: string, path: string, operation: Operation): string[] {
  const { summary, parameters, requestBody, responses } = operation
  const [[status = '', { content }] = ['', { content: {} }]] = Object.entries(responses)
  if (status === SWITCHING_PROTOCOLS) return []
  const parameterGroup = (name: string, location: 'path' | 'query'): string[] => {
    const matching = parameters.filter((each) => each.in === location)
    const isRequired = matching.some(({ required }) => required)
    const fields = matching.map((each) => field(each.name, each.required, typeOf(each.schema)))
    return matching.length === 0 ? [] : [`${name}${isRequired ? '' : '?'}: { ${fields.join('; ')} }`]
  }
  const body = Object.entries(requestBody?.content ?? {}).map(
    ([media, { schema }]) => `body: ${media === 'application/json' ? typeOf(schema) : 'Uint8Array'}`
  )
  const json = content['application/json']
  const responseField = `answer: ${json === undefined ? 'AsyncIterable<Uint8Array>' : typeOf(json.schema)}`
  const name = `${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ':$1')}`
  const fields = [...parameterGroup('params', 'path'), ...parameterGroup('query', 'query'), ...body, responseField]
  return [`${comment(summary)}${JSON.stringify(name)}: { ${fields.join('; ')} }`]
}

/** Generates the contents of the `CLIENT_TYPES` file. */
export function clientTypes(): string {
  const { paths, components } = openApi('', createApi({} as ApiContext, '').routes) as unknown as Document
  interfaces.clear()
  const declarations = Object.entries(components.schemas).map(
    ([name, schema]) => `${comment(schema.description)}export ${declarationOf(name, schema)}`
  )
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, operation]) => operationOf(method, path, operation))
  )
  const text = [
    '/** Types of the API. `npm run gen` writes them from the schemas with which the node checks requests. */',
    ...declarations,
    `/** Every operation of the API by its method and path: what it takes, and what it answers. */
export interface Operations { ${operations.join('\n')} }`
  ].join('\n\n')
  const biome = join(ROOT, 'node_modules', '@biomejs', 'biome', 'bin', 'biome')
  const args = [biome, 'format', `--stdin-file-path=${CLIENT_TYPES}`]
  return execFileSync(process.execPath, args, { cwd: ROOT, input: text, encoding: 'utf8' })
}
