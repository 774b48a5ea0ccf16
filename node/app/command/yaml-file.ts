/**
 * Reads hand-written YAML files, such as job files, and validates them against a zod schema. An error names the file,
 * the line, the field and the accepted values. The last part comes from the schema's error message, so every field
 * needs one.
 */
import { relative, resolve } from 'node:path'
import {
  type Alias,
  type Document,
  isAlias,
  isMap,
  isNode,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  visit
} from 'yaml'
import type * as z from 'zod'
import { nearestName } from '../../core/config/errors.ts'
import { decodeText } from '../../core/disk/text-file.ts'
import { type FieldPath, hasProtoKey, innerIssues, keysAt, PROTO_KEY_PROBLEM } from '../../core/text/schema-fields.ts'
import { UsageError } from './errors.ts'
import { readGivenBytes } from './given-file.ts'
import { pastedLines } from '../../core/text/pasted.ts'

/** Nobody writes a larger file by hand. */
const MAX_BYTES = 1 << 20
const EXAMPLE = '  nodes: 2\n  command: python train.py'

export interface YamlOptions {
  /**
   * Fields that keep their source text, so that `3.10` does not become `3.1`. Each is a dotted name like `job.env`, or
   * a path array.
   */
  asWritten?: ReadonlyArray<string | FieldPath>
  /** Fields whose values are never shown in messages. */
  secret?: readonly string[]
  /** The first lines of a correct file, shown if the file is not a map. */
  example?: string
  /** For a union field, report the error of the variant that was probably meant. */
  intoAlternatives?: boolean
}

export interface YamlFile<T> {
  value: T
  /** Returns `FILE:LINE: FIELD` for a path, for messages. */
  at: (path: FieldPath) => string
  /** The source text of the number at a path. Undefined if there is none. */
  digits: (path: FieldPath) => string | undefined
}

/** @throws UsageError for the first mistake: the file cannot be read, is invalid YAML, or does not match the schema */
export function readYamlFile<T>(file: string, schema: z.ZodType<T>, options: YamlOptions = {}): YamlFile<T> {
  const name = relative('.', resolve(file)) || file
  const lines = new LineCounter()
  const document = parseDocument(readText(file), {
    lineCounter: lines,
    prettyErrors: false,
    uniqueKeys: true,
    intAsBigInt: true
  })
  const alias = unknownAlias(document)
  if (alias !== undefined)
    throw new UsageError(
      `${name}:${lines.linePos(alias.range?.[0] ?? 0).line}: this is an alias in YAML; put a value that begins with * in quotes`
    )
  const [error] = document.errors
  if (error !== undefined)
    throw new UsageError(`${name}:${lines.linePos(error.pos[0]).line}: invalid YAML: ${firstLine(error.message)}`)
  for (const field of options.asWritten ?? []) {
    const path = typeof field === 'string' ? field.split('.') : field
    const node = document.getIn(path, true)
    if (isNode(node)) document.setIn(path, withSourceText(node, document))
  }
  const numbers = keepDigits(document)
  const value: unknown = document.toJS({ maxAliasCount: 100 })
  const lineOf = (path: FieldPath): number => lines.linePos(offsetOf(document, path)).line
  const at = (path: FieldPath): string => `${name}:${lineOf(path)}: ${path.join('.')}`
  const digits = (path: FieldPath): string | undefined => numbers.get(document.getIn(path, true))
  if (value === null || typeof value !== 'object' || Array.isArray(value))
    throw new UsageError(`${name}: a map of fields is expected, like\n${options.example ?? EXAMPLE}`)
  if (hasProtoKey(value)) throw new UsageError(`${name}: ${PROTO_KEY_PROBLEM}`)
  const parsed = schema.safeParse(value)
  if (parsed.success) return { value: parsed.data, at, digits }
  const issues = options.intoAlternatives === true ? parsed.error.issues.flatMap(innerIssues) : parsed.error.issues
  throw issueError(issues, value, { at, digits, schema, secret: options.secret ?? [] })
}

function readText(file: string): string {
  const bytes = readGivenBytes(file)
  if (bytes.length <= MAX_BYTES) return pastedLines(decodeText(bytes, file))
  throw new UsageError(`${file} is larger than 1 MiB, which is too much for such a file`)
}

/** The first alias without an anchor, usually an unquoted string like `*.py`. */
function unknownAlias(document: Document): Alias | undefined {
  let found: Alias | undefined
  visit(document, {
    Alias(_key, alias) {
      if (alias.resolve(document) !== undefined) return undefined
      found = alias
      return visit.BREAK
    }
  })
  return found
}

/**
 * Converts integers that would lose precision to strings, so that a schema keeps them exact or rejects them. Numeric
 * keys become strings too. Returns the source text of each numeric value.
 */
function keepDigits(document: Document): Map<unknown, string> {
  const numbers = new Map<unknown, string>()
  visit(document, {
    Scalar(key, node) {
      const { value, source = String(value) } = node
      if (typeof value !== 'number' && typeof value !== 'bigint') return
      if (key === 'key') node.value = source
      else {
        numbers.set(node, source)
        if (typeof value === 'bigint') node.value = BigInt(Number(value)) === value ? Number(value) : String(value)
      }
    }
  })
  return numbers
}

/** Replaces numbers and booleans with their source text. Aliases are copied, so that their anchors keep their types. */
function withSourceText(node: Node, document: Document): Node {
  if (isAlias(node)) {
    const copy = node.resolve(document)?.clone() as Node | undefined
    return copy === undefined ? node : withSourceText(copy, document)
  }
  if (isScalar(node) && isNumberOrBoolean(node)) node.value = node.source ?? String(node.value)
  else if (isSeq<Node>(node)) node.items = node.items.map((item) => withSourceText(item, document))
  else if (isMap<Node, Node | null>(node))
    for (const pair of node.items) pair.value = pair.value && withSourceText(pair.value, document)
  return node
}

function isNumberOrBoolean({ value }: Scalar): boolean {
  return ['number', 'bigint', 'boolean'].includes(typeof value)
}

/** The offset of a path in the file. If the path does not exist, this is the offset of its closest parent. */
function offsetOf(document: Document, path: FieldPath): number {
  for (let length = path.length; length > 0; length--) {
    const key = path[length - 1]
    const parent: unknown = length === 1 ? document.contents : document.getIn(path.slice(0, length - 1), true)
    const pair = isMap(parent) ? parent.items.find((one) => isKey(one.key, key)) : undefined
    const node = isPair(pair) ? pair.key : document.getIn(path.slice(0, length), true)
    const start = isNode(node) ? node.range?.[0] : undefined
    if (start !== undefined) return start
  }
  return 0
}

/** Compares as strings, because a key like 8080 is a string in a path but a number in the file. */
function isKey(node: unknown, key: string | number | undefined): boolean {
  return isScalar(node) && String(node.value) === String(key)
}

interface IssueContext extends Pick<YamlFile<unknown>, 'at' | 'digits'> {
  schema: z.ZodType
  secret: readonly string[]
}

function issueError(
  issues: z.core.$ZodIssue[],
  value: unknown,
  { at, digits, schema, secret }: IssueContext
): UsageError {
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]
  const path = (issue?.path ?? []) as FieldPath
  if (issue?.code === 'unrecognized_keys') {
    const [key = ''] = issue.keys
    // In `{min: 1,5}` the comma ends the value, and 5 is the next field, without a value.
    if (/^\d+$/.test(key) && valueAt(value, [...path, key]) === null)
      return new UsageError(`${at([...path, key])}: a comma ends a value; write numbers with a point, like 1.5`)
    const validKeys = keysAt(schema, path)
    const nearest = nearestName(key, validKeys)
    const advice = nearest === undefined ? `accepted are ${validKeys.join(', ')}` : `did you mean ${nearest}?`
    return new UsageError(`${at([...path, key])}: there is no such field; ${advice}`)
  }
  const actualValue = valueAt(value, path)
  const valueText = secret.some((field) => `${path.join('.')}.`.startsWith(`${field}.`))
    ? 'this value'
    : shorten(digits(path) ?? JSON.stringify(actualValue) ?? 'nothing')
  const isTooLong = typeof actualValue === 'string' && digits(path) !== undefined
  const problem = isTooLong ? 'has too many digits' : 'is not accepted'
  return new UsageError(`${at(path)}: ${valueText} ${problem}; use ${issue?.message ?? 'something else'}`)
}

function valueAt(value: unknown, path: FieldPath): unknown {
  return path.reduce<unknown>((parent, key) => (parent as Record<string | number, unknown> | null)?.[key], value)
}

function shorten(text: string): string {
  return text.length <= 60 ? text : `${text.slice(0, 57)}…`
}

function firstLine(text: string): string {
  return text.split('\n')[0] ?? text
}
