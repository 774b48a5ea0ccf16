/**
 * Compares with golden files, which list what users rely on: one flag, field or route per line. A line goes only with an
 * upgrade step in the changelog, and is removed by hand. Before a release, `WRITE_GOLDEN=1 npm run test:all` adds new lines
 * and never removes one. Some compatible changes alter a line, for example if a required field becomes optional. Such a
 * line is changed by hand too.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { ExecutionContext } from 'ava'
import type { Command } from 'commander'

/** The part of a JSON Schema that describes fields and their types. */
interface Schema {
  type?: string | string[]
  const?: unknown
  enum?: unknown[]
  properties?: Record<string, Schema>
  required?: string[]
  additionalProperties?: Schema | boolean
  items?: Schema
  anyOf?: Schema[]
  oneOf?: Schema[]
  allOf?: Schema[]
}

/** Fails if a line of the golden file is gone, and if something that existed before has a new required field. */
export function holdsGolden(t: ExecutionContext, file: URL, promises: readonly string[]): void {
  const isUpdate = process.env['WRITE_GOLDEN'] === '1'
  // Without this, a golden file that was moved or misspelt would hold nothing, and the test would always pass.
  t.true(isUpdate || existsSync(file), `${fileURLToPath(file)} does not exist; WRITE_GOLDEN=1 makes it`)
  const kept = existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : []
  const gone = kept.filter((line) => !promises.includes(line))
  t.deepEqual(gone, [], 'users rely on this: keep it, or add an upgrade step to CHANGELOG.md and remove the line')
  const added = promises.filter((line) => !kept.includes(line))
  const required = added.filter((line) => {
    const parent = /^(.*)\.[^.]+!(:| =) /.exec(line)?.[1]
    return parent !== undefined && kept.some((other) => other.startsWith(`${parent}: `))
  })
  t.deepEqual(
    required,
    [],
    'what users have written lacks these: make them optional (or, in something new, add the line to the golden file)'
  )
  if (isUpdate) writeFileSync(file, `${[...new Set([...kept, ...added])].sort().join('\n')}\n`)
}

/**
 * The fields of a schema, one per line, each with its path and its type or value. In what users send, a required field has a
 * `!`. In what they receive, an optional field has a `?`. So every incompatible change removes a line.
 */
export function fieldsOf(schema: unknown, path = '', isResponse = false): string[] {
  const { type, enum: values, properties = {}, required = [], additionalProperties, items, ...rest } = schema as Schema
  const variants = [...(rest.anyOf ?? []), ...(rest.oneOf ?? []), ...(rest.allOf ?? [])]
  const literals = rest.const === undefined ? (values ?? []) : [rest.const]
  const mark = (name: string): string => (required.includes(name) === isResponse ? '' : isResponse ? '?' : '!')
  const below = (inner: unknown, place: string): string[] => fieldsOf(inner, place, isResponse)
  const lines = [
    ...literals.map((value) => `${path} = ${JSON.stringify(value)}`),
    ...(literals.length > 0 ? [] : [type ?? []].flat().map((name) => `${path}: ${name}`)),
    ...Object.entries(properties).flatMap(([name, field]) => below(field, `${path}.${name}${mark(name)}`)),
    ...(typeof additionalProperties === 'object' ? below(additionalProperties, `${path}.*`) : []),
    ...(items === undefined ? [] : below(items, `${path}[]`)),
    ...variants.flatMap((variant) => below(variant, path))
  ]
  return [...new Set(lines)]
}

/** One line for each name, argument and flag of a command and its subcommands. */
export function commandsOf(command: Command, path: string): string[] {
  const places = command.registeredArguments.map(
    ({ required, variadic }) => `${required ? '<>' : '[]'}${variadic ? '…' : ''}`
  )
  // An argument that takes several values takes one too.
  const single = places.map((place) => place.replace('…', ''))
  // Optional arguments can be left out.
  const needed = places.filter((place) => place.startsWith('<>'))
  return [
    ...new Set([places, single, needed].map((each) => `${path} ${each.join(' ')}`.trimEnd())),
    ...command.options.flatMap(({ short, long, required, optional }) =>
      [short, long].flatMap((flag) =>
        flag === undefined ? [] : `${path} ${flag}${required ? ' <>' : optional ? ' []' : ''}`
      )
    ),
    ...command.commands.flatMap((below) =>
      [below.name(), ...below.aliases()].flatMap((name) => commandsOf(below, `${path} ${name}`))
    )
  ]
}
