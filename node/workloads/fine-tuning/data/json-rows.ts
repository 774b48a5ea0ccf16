/**
 * Reads JSONL, a JSON array, and objects that span lines as `jq` prints them. It only finds where each object ends, and
 * leaves the parsing to `parseExact`: streaming parsers keep neither line numbers nor the order of keys.
 */
import { lineBreaksIn } from '../../../core/disk/text-file.ts'
import { ExamplesError, excerpt } from './errors.ts'
import { type Fields, parseExact } from './exact-json.ts'
import { MAX_ROW_CHARS, type Row } from './row.ts'

const FORMAT_HINT = 'write one JSON object per line, or one array of objects'

/** @throws ExamplesError */
export async function* jsonRows(chunks: AsyncIterable<string>): AsyncGenerator<Row> {
  let arrayState: 'open' | 'closed' | undefined
  let object: PartialObject | undefined
  let line = 1
  let previousEndLine = 0
  let count = 0
  for await (const chunk of chunks)
    for (let offset = 0; offset < chunk.length; ) {
      if (object !== undefined) {
        offset = object.read(chunk, offset)
        if (!object.isOver) continue
        const { text } = object
        count++
        const place =
          arrayState !== undefined || line === previousEndLine ? `line ${line} (example ${count})` : `line ${line}`
        const isJsonLine = arrayState === undefined && line > previousEndLine && !/[\r\n]/.test(text)
        yield { place, fields: parseObject(text, place), isJsonLine }
        line += lineBreaksIn(text)
        previousEndLine = line
        object = undefined
        continue
      }
      const character = chunk.charAt(offset)
      if (character === '{' && arrayState !== 'closed') {
        object = new PartialObject()
        continue
      }
      if (character === '\n') line++
      else if (character === '[' && arrayState === undefined && count === 0) arrayState = 'open'
      else if (character === ']' && arrayState === 'open') arrayState = 'closed'
      else if (!/\s/.test(character) && !(character === ',' && arrayState === 'open'))
        throw new ExamplesError(`line ${line} is not a JSON object: ${firstLine(chunk.slice(offset))}`, FORMAT_HINT)
      offset++
    }
  if (object !== undefined) throw invalidJsonError(object.text, `line ${line}`)
  if (arrayState === 'open')
    throw new ExamplesError('the JSON array has no end, so the file may be truncated', FORMAT_HINT)
}

/** Collects the text of an object up to its closing brace. */
class PartialObject {
  text = ''
  /** True once the object is complete, or can no longer become valid. */
  isOver = false
  #depth = 0
  #isInString = false
  #isEscaped = false

  /** Consumes text from `from`, and returns the offset at which it stopped. */
  read(chunk: string, from: number): number {
    const special = /["\\{}\n]/g
    special.lastIndex = this.#isEscaped ? from + 1 : from
    this.#isEscaped = false
    while (!this.isOver && special.test(chunk)) {
      const character = chunk.charAt(special.lastIndex - 1)
      if (character === '"') this.#isInString = !this.#isInString
      else if (character === '\\') this.#isEscaped = ++special.lastIndex > chunk.length
      else if (this.#isInString) this.isOver = character === '\n'
      else if (character === '{') this.#depth++
      else if (character === '}') this.isOver = --this.#depth === 0
    }
    const end = this.isOver ? special.lastIndex : chunk.length
    this.text += chunk.slice(from, end)
    if (this.text.length > MAX_ROW_CHARS) this.isOver = true
    return end
  }
}

function parseObject(text: string, place: string): Fields {
  if (text.length > MAX_ROW_CHARS)
    throw new ExamplesError(
      `${place} starts an object that does not end within 64 MiB: ${firstLine(text)}`,
      FORMAT_HINT
    )
  const fields = parseExact(text)
  if (fields === undefined) throw invalidJsonError(text, place)
  return fields as Fields
}

function invalidJsonError(text: string, place: string): ExamplesError {
  if (parseExact(text.replaceAll(/NaN|-?Infinity/g, 'null')) !== undefined)
    return new ExamplesError(
      `${place} has NaN or Infinity, which JSON does not allow`,
      "write null, as pandas' to_json() does"
    )
  return new ExamplesError(`${place} is not valid JSON: ${firstLine(text)}`, FORMAT_HINT)
}

function firstLine(text: string): string {
  return excerpt(text.split('\n', 1).join().trim())
}
