/** All pieces of a map: what each is, and a key by which it is known again when the same command is entered later. */
import { hash } from 'node:crypto'
import { closeSync, createReadStream, fstatSync, openSync, readSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import type { WorkloadError } from '../../base/errors.ts'
import { type Encoding, encodingOf, type LineFinder, lineFinder } from './line-ends.ts'
import { type InputFile, isTable, type Source, wrong } from './sources.ts'

const LINE_FEED = 0x0a

/** What a provider needs for a piece. */
export interface PieceInput {
  /** What stands for `{}`. Empty if that is the name of a file with `text`. */
  word: string
  /** Its lines, if it is no file and no argument. */
  text?: Buffer
  file?: InputFile
  /** It is a table or a part of one, so a line break in a quoted field ends no line. */
  isCsv?: boolean
}

/** Some of the pieces, in their order. */
interface Part {
  count: number
  keyOf: (index: number) => bigint
  /** For people. */
  nameOf: (index: number) => string
  read: (index: number) => Promise<PieceInput>
  close?: () => void
}

export class PieceList {
  readonly count: number
  /** Numbers that depend on what a piece is alone, and not on its place. */
  readonly keys: BigUint64Array
  readonly #parts: readonly Part[]

  private constructor(parts: readonly Part[]) {
    this.#parts = parts
    this.count = parts.reduce((sum, { count }) => sum + count, 0)
    this.keys = new BigUint64Array(this.count)
    let at = 0
    for (const { count, keyOf } of parts) for (let index = 0; index < count; index++) this.keys[at++] = keyOf(index)
  }

  /** @throws EntryError INPUT, if a file has changed since its source was found */
  static async of(sources: readonly Source[]): Promise<PieceList> {
    const parts: Part[] = []
    for (const source of sources) parts.push(await partOf(source))
    return new PieceList(parts)
  }

  nameOf(piece: number): string {
    const [part, index] = this.#find(piece)
    return part.nameOf(index)
  }

  /** @throws EntryError INPUT, if its file is gone or has changed */
  async read(piece: number): Promise<PieceInput> {
    const [part, index] = this.#find(piece)
    return await part.read(index)
  }

  /** Closes the files that it reads from. Nothing can be read any more. */
  close(): void {
    for (const part of this.#parts) part.close?.()
  }

  #find(piece: number): [Part, number] {
    let index = piece
    for (const part of this.#parts) {
      if (index < part.count) return [part, index]
      index -= part.count
    }
    throw new RangeError(`there is no piece ${piece}`)
  }
}

async function partOf(source: Source): Promise<Part> {
  if (source.type === 'lines') return await linesPart(source)
  if (source.type === 'files') {
    const { files } = source
    const at = (index: number): InputFile => files[index] as InputFile
    const wordAt = (index: number): string => at(index).word ?? at(index).name
    return {
      count: files.length,
      keyOf: (index) => {
        const { bytes, content, changedAt, isExecutable } = at(index)
        const text = JSON.stringify([wordAt(index), bytes, content?.digest ?? changedAt])
        return keyOf(isExecutable === true ? `${text} executable` : text)
      },
      nameOf: (index) => at(index).name,
      read: async (index) => ({ word: wordAt(index), file: at(index), isCsv: isTable(at(index)) })
    }
  }
  const wordOf =
    source.type === 'words'
      ? (index: number): string => source.words[index] ?? ''
      : (index: number): string => numberText(source.first + index, source.width)
  return {
    count: source.type === 'words' ? source.words.length : source.last - source.first + 1,
    keyOf: (index) => keyOf(wordOf(index)),
    nameOf: wordOf,
    read: async (index) => ({ word: wordOf(index) })
  }
}

function numberText(number: number, width: number): string {
  return number < 0 ? String(number) : String(number).padStart(width, '0')
}

function keyOf(content: string | Uint8Array): bigint {
  return hash('sha1', content, 'buffer').readBigUInt64LE(0)
}

/** Reads the whole file once, and keeps where each piece begins. */
async function linesPart({ file, each, header }: Extract<Source, { type: 'lines' }>): Promise<Part> {
  await checkUnchanged(file, await stat(file.path))
  const headerLines = header === true ? 1 : 0
  // Many files with tabs know no quoting, so they count as tables only with --header.
  const hasQuotedFields = isTable(file) && (header === true || /\.csv$/i.test(file.name))
  const starts: number[] = [0]
  const keys: bigint[] = []
  let lines = -headerLines
  let at = 0
  let encoding: Encoding = 'utf-8'
  let findLines: LineFinder | undefined
  let rest: Buffer[] = []
  let head: Buffer = Buffer.alloc(0)
  for await (const chunk of createReadStream(file.path, { highWaterMark: 1024 * 1024 }) as AsyncIterable<Buffer>) {
    if (at === 0) encoding = encodingOf(chunk)
    findLines ??= lineFinder(encoding, hasQuotedFields)
    let from = 0
    for (const end of findLines(chunk)) {
      if (++lines % each !== 0) continue
      // With the header, since a piece is another one if that changes.
      const text = Buffer.concat([head, ...rest, chunk.subarray(from, end)])
      if (lines === 0) head = text
      else keys.push(keyOf(text))
      starts[keys.length] = at + end
      rest = []
      from = end
    }
    if (from < chunk.length) rest.push(chunk.subarray(from))
    at += chunk.length
  }
  if (rest.length > 0 && lines >= 0) {
    keys.push(keyOf(Buffer.concat([head, ...rest])))
    starts.push(at)
  }
  if (at !== file.bytes) throw hasChanged(file)
  const offsets = Float64Array.from(starts)
  const reader = new LineReader(file, encoding)
  const firstLine = (index: number): number => headerLines + index * each + 1
  return {
    count: keys.length,
    keyOf: (index) => keys[index] ?? 0n,
    nameOf: (index) =>
      each === 1
        ? `${file.name}:${firstLine(index)}`
        : `${file.name}:${firstLine(index)}-${firstLine(index) + each - 1}`,
    read: async (index) => {
      const start = offsets[index] ?? 0
      return { word: '', text: reader.read(head, start, (offsets[index + 1] ?? 0) - start), isCsv: hasQuotedFields }
    },
    close: () => reader.close()
  }
}

/**
 * Reads lines at once, since a promise for each of a million would take longer than the reading. The file stays open, so
 * that it may be moved or deleted while the map runs.
 */
class LineReader {
  readonly #file: InputFile
  readonly #encoding: Encoding
  #open: number | undefined
  #isClosed = false

  constructor(file: InputFile, encoding: Encoding) {
    this.#encoding = encoding
    this.#file = file
  }

  /** The last line of a file may have no end. Programs that read lines expect one. @throws EntryError INPUT */
  read(head: Buffer, start: number, bytes: number): Buffer {
    // A worker can ask for its next piece while the map ends. A file that was opened then would stay open.
    if (this.#isClosed) throw wrong('the map has ended')
    this.#open ??= openSync(this.#file.path, 'r')
    if (fstatSync(this.#open).mtimeMs !== this.#file.changedAt) throw hasChanged(this.#file)
    const raw = Buffer.concat([head], head.length + bytes)
    readSync(this.#open, raw, head.length, bytes, start)
    const text = this.#encoding === 'utf-8' ? raw : this.#asUtf8(raw)
    return text.at(-1) === LINE_FEED ? text : Buffer.concat([text, Buffer.of(LINE_FEED)])
  }

  /** Without the mark at the beginning of the file, no program could read a later piece as UTF-16. */
  #asUtf8(raw: Buffer): Buffer {
    try {
      return Buffer.from(new TextDecoder(this.#encoding, { fatal: true }).decode(raw))
    } catch {
      throw wrong(`${this.#file.path} starts as UTF-16 but contains invalid UTF-16: save it as UTF-8`)
    }
  }

  close(): void {
    if (this.#open !== undefined) closeSync(this.#open)
    this.#open = undefined
    this.#isClosed = true
  }
}

/** Accepts a new modification time if the content is the same, as after `touch` or `git checkout`. @throws EntryError INPUT */
export async function checkUnchanged(file: InputFile, { size, mtimeMs }: Stats): Promise<void> {
  if (size !== file.bytes) throw hasChanged(file)
  if (mtimeMs === file.changedAt) return
  if ((await digestOfFile(file.path)) !== file.content?.digest) throw hasChanged(file)
  file.changedAt = mtimeMs
}

function hasChanged({ path }: InputFile): WorkloadError {
  return wrong(`${path} has changed since the map started: run the same command again to process the changes`)
}
