/** Detects the file format of training data, and streams its rows. */
import { open } from 'node:fs/promises'
import { ExamplesError } from './errors.ts'
import { jsonRows } from './json-rows.ts'
import { MAX_ROW_CHARS, type Row } from './row.ts'
import { textChunks } from './text-chunks.ts'

export interface ExamplesFile {
  path: string
  /** The file name as the user knows it, with its extension. */
  name: string
}

const PARQUET_MAGIC = 'PAR1'
const JSON_START = /^\s*(\[\s*)?\{\s*"/
/**
 * Detects a table in a .txt file, because Excel saves "Unicode Text" as TSV with that extension. Prose has no tab
 * between words, and no line like `prompt,completion`.
 */
const HEADER_START = /^\s*(sep=|.*\S\t+\S|[\w"]+([,;|][\w"]+)+[\r\n])/

/** The content takes precedence over the extension, because a JSONL file may have any name. @throws ExamplesError */
export async function* rowsOf({ path, name }: ExamplesFile): AsyncGenerator<Row> {
  const magic = await magicOf(path)
  if (magic === PARQUET_MAGIC) return yield* (await import('./parquet-rows.ts')).parquetRows(path)
  if (magic === 'PK\x03\x04')
    throw new ExamplesError('this is an Excel workbook or a ZIP archive', 'save it as "CSV UTF-8", or unpack it')
  if (magic === '\xff\xff\xff\xff' || /\.(arrow|feather)$/i.test(name))
    throw new ExamplesError(
      'this is an Arrow file, as save_to_disk() writes it',
      'save it as Parquet, with to_parquet()'
    )
  const isGzipped = magic.startsWith('\x1f\x8b')
  const start = await firstChunk(textChunks(path, isGzipped))
  const chunks = textChunks(path, isGzipped)
  const extension = /\.(\w+)(\.gz)?$/i.exec(name)?.[1]?.toLowerCase() ?? ''
  if (JSON_START.test(start) || ['json', 'jsonl', 'ndjson'].includes(extension))
    for await (const row of jsonRows(chunks)) yield isGzipped ? { ...row, isJsonLine: false } : row
  else if (extension === 'txt' && !HEADER_START.test(start)) yield* textRows(chunks)
  else yield* (await import('./csv-rows.ts')).csvRows(chunks, start)
}

export async function isParquet({ path }: ExamplesFile): Promise<boolean> {
  return (await magicOf(path)) === PARQUET_MAGIC
}

async function magicOf(path: string): Promise<string> {
  await using file = await open(path)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(4))
  return buffer.toString('latin1', 0, bytesRead)
}

async function firstChunk(chunks: AsyncIterable<string>): Promise<string> {
  for await (const chunk of chunks) return chunk
  return ''
}

/** Each line is an example, as in Hugging Face's datasets. */
async function* textRows(chunks: AsyncIterable<string>): AsyncGenerator<Row> {
  let lineNumber = 0
  let partialLine = ''
  const rowsIn = (line: string): Row[] => {
    const place = `line ${++lineNumber}`
    return line.split('\r').flatMap((text) => (text.trim() === '' ? [] : { place, fields: { text: text.trimEnd() } }))
  }
  for await (const chunk of chunks) {
    const [first = '', ...others] = chunk.split('\n')
    partialLine += first
    if (partialLine.length > MAX_ROW_CHARS)
      throw new ExamplesError(`line ${lineNumber + 1} is longer than 64 MiB`, 'write one example per line')
    for (const next of others) {
      yield* rowsIn(partialLine)
      partialLine = next
    }
  }
  yield* rowsIn(partialLine)
}
