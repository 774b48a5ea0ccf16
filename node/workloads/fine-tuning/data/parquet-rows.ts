/** Reads a Parquet file one row group at a time, and converts its values to their JSON equivalents. */
import {
  asyncBufferFromFile,
  parquetMetadataAsync,
  parquetReadObjects,
  parquetSchema,
  type SchemaTree
} from 'hyparquet'
import { compressors as codecs, decompressLz4Raw } from 'hyparquet-compressors'
import { ExamplesError } from './errors.ts'
import { exactNumber, type Fields, orderedKey, parseExact } from './exact-json.ts'
import type { Row } from './row.ts'

const compressors = {
  ...codecs,
  // The library rejects the empty pages of a field that is null in a whole row group.
  LZ4_RAW: (input: Uint8Array, length: number) => (length === 0 ? new Uint8Array() : decompressLz4Raw(input, length))
}
const parsers = { jsonFromBytes: (bytes?: Uint8Array) => bytes && parseExact(new TextDecoder().decode(bytes)) }

/** Reads only the metadata. @throws ExamplesError */
export async function parquetRowCount(path: string): Promise<number> {
  return Number((await parquetMetadataAsync(await asyncBufferFromFile(path)).catch(throwUnreadable)).num_rows)
}

/** @throws ExamplesError */
export async function* parquetRows(path: string): AsyncGenerator<Row> {
  const file = await asyncBufferFromFile(path)
  const metadata = await parquetMetadataAsync(file).catch(throwUnreadable)
  const schema = parquetSchema(metadata)
  // Null columns are kept, because column names determine a row's layout.
  const nulls = Object.fromEntries(schema.children.map(({ element }) => [orderedKey(element.name), null]))
  let rowStart = 0
  for (const group of metadata.row_groups) {
    const rowEnd = rowStart + Number(group.num_rows)
    const rows = await parquetReadObjects({ file, metadata, compressors, parsers, rowStart, rowEnd }).catch(
      throwUnreadable
    )
    for (const [index, row] of rows.entries())
      yield { place: `row ${rowStart + index + 1}`, fields: { ...nulls, ...structOf(row, schema) } }
    rowStart = rowEnd
  }
}

function throwUnreadable({ message }: Error): never {
  throw new ExamplesError(`this Parquet file cannot be read: ${message}`, 'download or save it again')
}

/** Converts a struct, and drops its null fields: Parquet gives every row all fields, with null for the missing ones. */
function structOf(struct: Fields, { children }: SchemaTree): Fields {
  const present = children.filter(({ element }) => (struct[element.name] ?? null) !== null)
  return Object.fromEntries(
    present.map((child) => [orderedKey(child.element.name), jsonOf(struct[child.element.name], child)])
  )
}

function jsonOf(value: unknown, node: SchemaTree): unknown {
  const { element, children } = node
  const [repeated] = children
  if (value === null || value === undefined) return null
  if (element.converted_type === 'JSON') return value
  if (Array.isArray(value)) return value.map((item) => jsonOf(item, itemOf(node)))
  if (element.converted_type === 'MAP') {
    const valueNode = repeated?.children[1] ?? node
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, jsonOf(item, valueNode)]))
  }
  if (repeated !== undefined) return structOf(value as Fields, node)
  if (typeof value === 'bigint') return exactNumber(String(value))
  if (value instanceof Date) return unwritable('a date, whose spelling Parquet has not kept')
  if (typeof value !== 'number' || (element.type !== 'DOUBLE' && element.type !== 'FLOAT')) return value
  if (!Number.isFinite(value)) return unwritable(`the number ${value}`)
  return /^-?\d+$/.test(String(value)) ? exactNumber(`${value}.0`) : value
}

/** The schema of a list's items. They are wrapped in a repeated group, except in files from old writers. */
function itemOf(list: SchemaTree): SchemaTree {
  const repeated = list.element.converted_type === 'LIST' ? (list.children[0] ?? list) : list
  return repeated !== list && repeated.children.length === 1 ? (repeated.children[0] ?? repeated) : repeated
}

/** A placeholder that throws only when it is serialized, because the value may be in an unused column. */
function unwritable(what: string): object {
  return {
    toJSON(): never {
      throw new ExamplesError(`has ${what}`, 'store that value as a string')
    }
  }
}
