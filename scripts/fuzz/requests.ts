/**
 * Generates requests for a node's API from its OpenAPI document. Half are valid, and the others have one invalid value.
 * No request makes the node contact other machines, run local programs, or touch files outside one directory.
 */
import fc from 'fast-check'
import { exampleOf } from '../../node/app/http/examples.ts'

export interface Schema {
  $ref?: string
  type?: string | string[]
  const?: unknown
  enum?: unknown[]
  pattern?: string
  minimum?: number
  exclusiveMinimum?: number
  minItems?: number
  minLength?: number
  maximum?: number
  anyOf?: Schema[]
  oneOf?: Schema[]
  allOf?: Schema[]
  items?: Schema
  properties?: Record<string, Schema>
  required?: string[]
  additionalProperties?: Schema | boolean
  propertyNames?: Schema
}

interface OperationSpec {
  parameters: Array<{ name: string; in: 'path' | 'query'; required: boolean; schema: Schema }>
  requestBody?: { content: Record<string, { schema: Schema }> }
}

export interface Document {
  paths: Record<string, Record<string, OperationSpec>>
  components: { schemas: Record<string, Schema> }
}

/**
 * A generated request. A path parameter such as `{job}` is filled with an ID that the node knows, unless `params` has a
 * value for it.
 */
export interface FuzzRequest {
  operation: string
  method: string
  path: string
  params: Readonly<Record<string, string>>
  query: Readonly<Record<string, string>>
  body?: string
}

/** Operations that stop the node, or make it connect to an address in the request. */
const EXCLUDED_OPERATIONS = new Set([
  'POST /v1/shutdown',
  'POST /v1/drain',
  'POST /v1/people/friends',
  'POST /v1/sharing/joined'
])
/** Fields that name local programs or other machines, or that would make jobs run on this machine. */
const EXCLUDED_FIELDS = new Set(['notify', 'image', 'hub', 'check', 'program', 'tuning', 'offering'])
/** A plausible name that is also a property of every JavaScript object. */
const PROTOTYPE_KEY = 'constructor'
/**
 * Fields that hold resource names. Only two names are generated, so that later requests hit resources that earlier ones
 * created.
 */
const NAME_FIELDS = /^(name|map|study|service|services|who)$/
/** Fields that hold local paths. */
const PATH_FIELDS =
  /^(dir|folder|from|output|path|archive|requirements|workingDir|envFile|jobFile|without|alsoFrom|data)$/
const FOLDER_FIELDS = /^(dir|folder|from|workingDir|alsoFrom)$/
/**
 * Invalid values to inject into request bodies and parameters. None of them escapes the directory when used as a path.
 */
const INVALID_VALUES: unknown[] = [
  ...[null, true, -1, 0.5, 1e300, '', ' ', '\0', '\ud800', '../missing', '__proto__', '💥'.repeat(2000), [], {}],
  ...[[[]], JSON.parse('{"__proto__": 1, "constructor": 2}'), 2 ** 53, '-9', 'NaN', '%00', '\r\nx: y', PROTOTYPE_KEY]
]

/**
 * @param folder the only directory that requests refer to. It contains a file `train.py`.
 * @param recoveryKey that of the node's network, if it is managed
 */
export function requestsFor(
  { paths, components }: Document,
  folder: string,
  recoveryKey?: string
): fc.Arbitrary<FuzzRequest> {
  const anyPath = fc.constantFrom(folder, `${folder}/train.py`, `${folder}/new`, `${folder}/missing/x`)
  const pathFor = (name: string): fc.Arbitrary<string> => {
    const validPath = FOLDER_FIELDS.test(name) ? folder : name === 'output' ? `${folder}/new` : `${folder}/train.py`
    return fc.oneof({ weight: 9, arbitrary: fc.constant(validPath) }, { weight: 1, arbitrary: anyPath })
  }

  const valueOf = (schema: Schema, name: string): fc.Arbitrary<unknown> => {
    const { $ref, type, enum: values, anyOf, oneOf, allOf, items = {} } = schema
    if ($ref !== undefined) return valueOf(components.schemas[$ref.split('/').at(-1) ?? ''] ?? {}, name)
    if (schema.const !== undefined) return fc.constant(schema.const)
    if (values !== undefined) return fc.constantFrom(...values)
    const variants = anyOf ?? oneOf
    if (variants !== undefined) return fc.oneof(...variants.map((each) => valueOf(each, name)))
    if (allOf !== undefined)
      return fc
        .tuple(...allOf.map((each) => valueOf(each, name)))
        .map((parts) => Object.assign({}, ...parts) as unknown)
    if (Array.isArray(type)) return fc.oneof(...type.map((each) => valueOf({ ...schema, type: each }, name)))
    if (type === 'object') return objectOf(schema, name)
    if (type === 'array') return fc.array(valueOf(items, name), { minLength: schema.minItems ?? 0, maxLength: 3 })
    if (type === 'boolean') return fc.boolean()
    if (type === 'null') return fc.constant(null)
    if (type === 'integer' || type === 'number') return numberOf(schema)
    return type === 'string' ? textOf(schema, name) : fc.constantFrom(1, 'a', true)
  }

  const textOf = ({ pattern, minLength = 0 }: Schema, name: string): fc.Arbitrary<string> => {
    if (name === 'host') return fc.constant('127.0.0.1')
    if (name === 'recoveryKey' && recoveryKey !== undefined) return fc.constant(recoveryKey)
    if (name === 'inputs') return fc.constantFrom('1..3', 'word', `${folder}/*.py`, `${folder}/missing`)
    if (PATH_FIELDS.test(name) && pattern === undefined) return pathFor(name)
    if (NAME_FIELDS.test(name)) return fc.constantFrom('a', PROTOTYPE_KEY)
    const example = fc.constant(String(exampleOf({ type: 'string' }, name)).padEnd(minLength, 'a'))
    // fast-check does not support lookahead in patterns.
    if (/\(\?[=!]/.test(pattern ?? '')) return example
    if (pattern !== undefined) return fc.stringMatching(new RegExp(pattern, pattern.includes('\\p') ? 'u' : ''))
    return fc.oneof({ weight: 3, arbitrary: example }, fc.string({ minLength, unit: 'binary', maxLength: 20 }))
  }

  const objectOf = (schema: Schema, name: string): fc.Arbitrary<unknown> => {
    const { properties = {}, required = [], additionalProperties, propertyNames } = schema
    const fields = Object.entries(properties).filter(([key]) => !EXCLUDED_FIELDS.has(key))
    if (fields.length === 0 && typeof additionalProperties === 'object') {
      const key = propertyNames === undefined ? fc.constantFrom('a', 'b', 'lr') : valueOf(propertyNames, '')
      const keys = fc.oneof({ weight: 4, arbitrary: key as fc.Arbitrary<string> }, fc.constant(PROTOTYPE_KEY))
      return fc.dictionary(keys, valueOf(additionalProperties, name), { minKeys: 1, maxKeys: 3 })
    }
    const [requiredFields, optionalFields] = [true, false].map((isRequired) =>
      fields.filter(([key]) => required.includes(key) === isRequired)
    )
    // Use at most three optional fields. With all of them, some field would be invalid every time.
    return fc
      .subarray(optionalFields ?? [], { maxLength: Math.min(optionalFields?.length ?? 0, 3) })
      .chain((chosenOptional) => {
        const chosen = [...(requiredFields ?? []), ...chosenOptional].map(
          ([key, field]) => [key, valueOf(field, key)] as const
        )
        return fc.record(Object.fromEntries(chosen))
      })
  }

  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, spec]) => ({ path, method: method.toUpperCase(), ...spec }))
  )
  const requests = operations
    .map((each) => ({ ...each, operation: `${each.method} ${each.path}` }))
    .filter(({ operation }) => !EXCLUDED_OPERATIONS.has(operation))
    .map(({ operation, method, path, parameters, requestBody }) => {
      const parametersIn = (location: 'path' | 'query'): fc.Arbitrary<Record<string, string>> => {
        const matching = parameters.filter((each) => each.in === location)
        const values = matching.map(({ name, schema }) => [
          name,
          fc
            .oneof(
              { weight: 4, arbitrary: valueOf(schema, name) },
              { weight: 1, arbitrary: fc.constantFrom(...INVALID_VALUES) }
            )
            .map(String)
        ])
        const required = location === 'path' ? [] : matching.filter((each) => each.required).map(({ name }) => name)
        return fc.record(Object.fromEntries(values) as Record<string, fc.Arbitrary<string>>, { requiredKeys: required })
      }
      const schema = requestBody?.content['application/json']?.schema
      const body = schema === undefined ? fc.constant(undefined) : bodyOf(valueOf(schema, ''))
      return fc
        .record({ params: parametersIn('path'), query: parametersIn('query'), body })
        .map(({ body: text, ...rest }) => ({
          operation,
          method,
          path,
          ...rest,
          ...(text === undefined ? {} : { body: text })
        }))
    })
  return fc.oneof(...requests)
}

function numberOf({
  type,
  exclusiveMinimum = -1e6,
  minimum = exclusiveMinimum + 1,
  maximum = 1e12
}: Schema): fc.Arbitrary<number> {
  const min = Math.ceil(minimum)
  const max = Math.floor(maximum)
  const integers = fc.oneof(
    fc.integer({ min, max: Math.min(max, min + 10) }),
    fc.maxSafeInteger().map((value) => Math.min(max, Math.max(min, value)))
  )
  return type === 'integer' ? integers : fc.oneof(integers, fc.double({ min, max, noNaN: true }))
}

/** Generates request bodies: valid JSON, JSON with one invalid value, or a malformed body. */
function bodyOf(value: fc.Arbitrary<unknown>): fc.Arbitrary<string> {
  const slotIndex = fc.nat(0xffff)
  const corrupted = fc
    .tuple(value, slotIndex, fc.constantFrom(...INVALID_VALUES))
    .map(([original, at, invalidValue]) => withInvalidValue(original, at, invalidValue))
  return fc.oneof(
    { weight: 5, arbitrary: value.map((original) => JSON.stringify(original)) },
    { weight: 4, arbitrary: corrupted.map((original) => JSON.stringify(original)) },
    { weight: 1, arbitrary: fc.constantFrom('', '{', 'null', '[]', '"x"', '['.repeat(5000), '{"a":1e999}') }
  )
}

/** Returns a copy of `original` in which one nested value, selected by `at`, is replaced with `invalidValue`. */
function withInvalidValue(original: unknown, at: number, invalidValue: unknown): unknown {
  const slots: Array<[within: Record<string, unknown>, key: string]> = []
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    for (const key of Object.keys(value)) {
      slots.push([value as Record<string, unknown>, key])
      visit((value as Record<string, unknown>)[key])
    }
  }
  const copy: unknown = structuredClone(original)
  visit(copy)
  const found = slots[at % Math.max(1, slots.length)]
  if (found === undefined) return invalidValue
  const [parent, key] = found
  parent[key] = invalidValue
  return copy
}
