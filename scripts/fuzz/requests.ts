/**
 * Makes requests for the API of a node from its OpenAPI document. Half of them fit it, and the others are wrong in one place.
 * None makes a node ask other machines, run programs of this one, or touch files outside of a folder.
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

interface Described {
  parameters: Array<{ name: string; in: 'path' | 'query'; required: boolean; schema: Schema }>
  requestBody?: { content: Record<string, { schema: Schema }> }
}

export interface Document {
  paths: Record<string, Record<string, Described>>
  components: { schemas: Record<string, Schema> }
}

/** A request. A parameter `{job}` in its path stands for something that the node knows, unless `params` has another value. */
export interface Asked {
  operation: string
  method: string
  path: string
  params: Readonly<Record<string, string>>
  query: Readonly<Record<string, string>>
  body?: string
}

/** Operations that end the node, or make it speak to an address that they name. */
const LEFT_OUT = new Set(['POST /v1/shutdown', 'POST /v1/drain', 'POST /v1/people/friends', 'POST /v1/sharing/joined'])
/** Fields that name programs of this machine or other machines, or with which jobs would run here. */
const FIELDS_LEFT_OUT = new Set(['notify', 'image', 'hub', 'check', 'program', 'tuning', 'offering'])
/** An ordinary word that every JavaScript object has as a property. */
const INHERITED = 'constructor'
/** Fields with names of what requests make. There are two, so that later ones meet what earlier ones have made. */
const NAMES = /^(name|map|study|service|services|who)$/
/** Fields that name a place on this machine. */
const PATHS = /^(dir|folder|from|output|path|archive|requirements|workingDir|envFile|jobFile|without|alsoFrom|data)$/
const FOLDERS = /^(dir|folder|from|workingDir|alsoFrom)$/
/** What is wrong in one place of every second body. As a path, none of them leads out of the folder. */
const ODD: unknown[] = [
  ...[null, true, -1, 0.5, 1e300, '', ' ', '\0', '\ud800', '../missing', '__proto__', '💥'.repeat(2000), [], {}],
  ...[[[]], JSON.parse('{"__proto__": 1, "constructor": 2}'), 2 ** 53, '-9', 'NaN', '%00', '\r\nx: y', INHERITED]
]

/** @param folder the only one that requests name; it has a file `train.py` */
export function requestsFor({ paths, components }: Document, folder: string): fc.Arbitrary<Asked> {
  const places = fc.constantFrom(folder, `${folder}/train.py`, `${folder}/new`, `${folder}/missing/x`)
  const placeFor = (name: string): fc.Arbitrary<string> => {
    const right = FOLDERS.test(name) ? folder : name === 'output' ? `${folder}/new` : `${folder}/train.py`
    return fc.oneof({ weight: 9, arbitrary: fc.constant(right) }, { weight: 1, arbitrary: places })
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
    if (name === 'inputs') return fc.constantFrom('1..3', 'word', `${folder}/*.py`, `${folder}/missing`)
    if (PATHS.test(name) && pattern === undefined) return placeFor(name)
    if (NAMES.test(name)) return fc.constantFrom('a', INHERITED)
    const usual = fc.constant(String(exampleOf({ type: 'string' }, name)).padEnd(minLength, 'a'))
    // fast-check cannot look ahead.
    if (/\(\?[=!]/.test(pattern ?? '')) return usual
    if (pattern !== undefined) return fc.stringMatching(new RegExp(pattern, pattern.includes('\\p') ? 'u' : ''))
    return fc.oneof({ weight: 3, arbitrary: usual }, fc.string({ minLength, unit: 'binary', maxLength: 20 }))
  }

  const objectOf = (schema: Schema, name: string): fc.Arbitrary<unknown> => {
    const { properties = {}, required = [], additionalProperties, propertyNames } = schema
    const fields = Object.entries(properties).filter(([key]) => !FIELDS_LEFT_OUT.has(key))
    if (fields.length === 0 && typeof additionalProperties === 'object') {
      const key = propertyNames === undefined ? fc.constantFrom('a', 'b', 'lr') : valueOf(propertyNames, '')
      const keys = fc.oneof({ weight: 4, arbitrary: key as fc.Arbitrary<string> }, fc.constant(INHERITED))
      return fc.dictionary(keys, valueOf(additionalProperties, name), { minKeys: 1, maxKeys: 3 })
    }
    const [needed, others] = [true, false].map((isNeeded) =>
      fields.filter(([key]) => required.includes(key) === isNeeded)
    )
    // With all fields at once, something would be wrong with one of them every time.
    return fc.subarray(others ?? [], { maxLength: Math.min(others?.length ?? 0, 3) }).chain((some) => {
      const chosen = [...(needed ?? []), ...some].map(([key, field]) => [key, valueOf(field, key)] as const)
      return fc.record(Object.fromEntries(chosen))
    })
  }

  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, described]) => ({ path, method: method.toUpperCase(), ...described }))
  )
  const requests = operations
    .map((each) => ({ ...each, operation: `${each.method} ${each.path}` }))
    .filter(({ operation }) => !LEFT_OUT.has(operation))
    .map(({ operation, method, path, parameters, requestBody }) => {
      const texts = (place: 'path' | 'query'): fc.Arbitrary<Record<string, string>> => {
        const given = parameters.filter((each) => each.in === place)
        const values = given.map(({ name, schema }) => [
          name,
          fc
            .oneof({ weight: 4, arbitrary: valueOf(schema, name) }, { weight: 1, arbitrary: fc.constantFrom(...ODD) })
            .map(String)
        ])
        const required = place === 'path' ? [] : given.filter((each) => each.required).map(({ name }) => name)
        return fc.record(Object.fromEntries(values) as Record<string, fc.Arbitrary<string>>, { requiredKeys: required })
      }
      const schema = requestBody?.content['application/json']?.schema
      const body = schema === undefined ? fc.constant(undefined) : bodyOf(valueOf(schema, ''))
      return fc.record({ params: texts('path'), query: texts('query'), body }).map(({ body: text, ...rest }) => ({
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
  const whole = fc.oneof(
    fc.integer({ min, max: Math.min(max, min + 10) }),
    fc.maxSafeInteger().map((one) => Math.min(max, Math.max(min, one)))
  )
  return type === 'integer' ? whole : fc.oneof(whole, fc.double({ min, max, noNaN: true }))
}

/** JSON of a value, of one with something odd in it, or no JSON. */
function bodyOf(value: fc.Arbitrary<unknown>): fc.Arbitrary<string> {
  const place = fc.nat(0xffff)
  const odd = fc.tuple(value, place, fc.constantFrom(...ODD)).map(([all, at, one]) => withOdd(all, at, one))
  return fc.oneof(
    { weight: 5, arbitrary: value.map((all) => JSON.stringify(all)) },
    { weight: 4, arbitrary: odd.map((all) => JSON.stringify(all)) },
    { weight: 1, arbitrary: fc.constantFrom('', '{', 'null', '[]', '"x"', '['.repeat(5000), '{"a":1e999}') }
  )
}

/** Puts a value into one of all places of another. */
function withOdd(all: unknown, at: number, odd: unknown): unknown {
  const places: Array<[within: Record<string, unknown>, key: string]> = []
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return
    for (const key of Object.keys(value)) {
      places.push([value as Record<string, unknown>, key])
      visit((value as Record<string, unknown>)[key])
    }
  }
  const copy: unknown = structuredClone(all)
  visit(copy)
  const found = places[at % Math.max(1, places.length)]
  if (found === undefined) return odd
  const [within, key] = found
  within[key] = odd
  return copy
}
