/** The list of a map's pieces. Each has a content key, by which it is recognized when the same command is run again. */
import { hash } from 'node:crypto'
import { closeSync, createReadStream, fstatSync, openSync, readSync, type Stats } from 'node:fs'
import { stat } from 'node:fs/promises'
import { digestOfFile } from '../../../core/disk/file-bytes.ts'
import { type Encoding, encodingOf } from '../../../core/disk/text-file.ts'
import { originalPath } from '../../../files/archive/ignore-files.ts'
import type { WorkloadError } from '../../base/errors.ts'
import { type LineFinder, lineFinder } from './line-ends.ts'
import { type InputFile, isTable, type Source, mapInputError } from './sources.ts'

const LINE_FEED = 0x0a

/** The input that a provider needs to run a piece. */
export interface PieceInput {
  /** The value that replaces `{}`. Empty if `{}` is the name of a file that contains `text`. */
  word: string
  /** The piece's lines, if it is a chunk of a file. */
  text?: Buffer
  file?: InputFile
  /** Whether it is CSV or TSV, in which a line break inside a quoted field does not end a line. */
  isCsv?: boolean
}

/** The consecutive pieces from one source. */
interface Part {
  count: number
  keyOf: (index: number) => bigint
  /** A piece's display name. */
  nameOf: (index: number) => string
  read: (index: number) => Promise<PieceInput>
  close?: () => void
}

export class PieceList {
  readonly count: number
  /** Each piece's key. It depends only on the piece's content, not on its position. */
  readonly keys: BigUint64Array
  readonly #parts: readonly Part[]

  private constructor(parts: readonly Part[]) {
    this.#parts = parts
    this.count = parts.reduce((sum, { count }) => sum + count, 0)
    this.keys = new BigUint64Array(this.count)
    let at = 0
    for (const { count, keyOf } of parts) for (let index = 0; index < count; index++) this.keys[at++] = keyOf(index)
  }

  /** @throws WorkloadError INPUT if a file has changed since the inputs were resolved */
  static async of(sources: readonly Source[]): Promise<PieceList> {
    const parts: Part[] = []
    for (const source of sources) parts.push(await partOf(source))
    return new PieceList(parts)
  }

  nameOf(piece: number): string {
    const [part, index] = this.#find(piece)
    return part.nameOf(index)
  }

  /** @throws WorkloadError INPUT if the piece's file is gone or has changed */
  async read(piece: number): Promise<PieceInput> {
    const [part, index] = this.#find(piece)
    return await part.read(index)
  }

  /** Closes the input files. No piece can be read afterwards. */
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
    const fileAt = (index: number): InputFile => files[index] as InputFile
    const wordAt = (index: number): string => fileAt(index).word ?? fileAt(index).name
    return {
      count: files.length,
      keyOf: (index) => {
        const { bytes, content, changedAt, isExecutable } = fileAt(index)
        const text = JSON.stringify([wordAt(index), bytes, content?.digest ?? changedAt])
        return keyOf(isExecutable === true ? `${text} executable` : text)
      },
      nameOf: (index) => fileAt(index).name,
      read: async (index) => ({ word: wordAt(index), file: fileAt(index), isCsv: isTable(fileAt(index)) })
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

/** Splits a file into pieces of `each` lines. Reads the file once, and records each piece's offset and key. */
async function linesPart({ file, each, header }: Extract<Source, { type: 'lines' }>): Promise<Part> {
  await checkUnchanged(file, await stat(file.path))
  const headerLines = header === true ? 1 : 0
  // Many TSV files do not use quoting, so their quotes are interpreted only with --header.
  const hasQuotedFields = isTable(file) && (header === true || /\.csv$/i.test(file.name))
  const starts: number[] = [0]
  const keys: bigint[] = []
  let lines = -headerLines
  let chunkOffset = 0
  let encoding: Encoding = 'utf-8'
  let findLines: LineFinder | undefined
  let pendingChunks: Buffer[] = []
  let headerBytes: Buffer = Buffer.alloc(0)
  for await (const chunk of createReadStream(file.path, { highWaterMark: 1024 * 1024 }) as AsyncIterable<Buffer>) {
    if (chunkOffset === 0) encoding = encodingOf(chunk)
    findLines ??= lineFinder(encoding, hasQuotedFields)
    let from = 0
    for (const end of findLines(chunk)) {
      if (++lines % each !== 0) continue
      // The key includes the header, because a changed header changes every piece.
      const text = Buffer.concat([headerBytes, ...pendingChunks, chunk.subarray(from, end)])
      if (lines === 0) headerBytes = text
      else keys.push(keyOf(text))
      starts[keys.length] = chunkOffset + end
      pendingChunks = []
      from = end
    }
    if (from < chunk.length) pendingChunks.push(chunk.subarray(from))
    chunkOffset += chunk.length
  }
  if (pendingChunks.length > 0 && lines >= 0) {
    keys.push(keyOf(Buffer.concat([headerBytes, ...pendingChunks])))
    starts.push(chunkOffset)
  }
  if (chunkOffset !== file.bytes) throw fileChangedError(file)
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
      return {
        word: '',
        text: reader.read(headerBytes, start, (offsets[index + 1] ?? 0) - start),
        isCsv: hasQuotedFields
      }
    },
    close: () => reader.close()
  }
}

/**
 * Reads lines synchronously, because with a million pieces the promise overhead would exceed the reading time. The file
 * stays open, so that it can be moved or deleted while the map runs.
 */
class LineReader {
  readonly #file: InputFile
  readonly #encoding: Encoding
  #fd: number | undefined
  #isClosed = false

  constructor(file: InputFile, encoding: Encoding) {
    this.#encoding = encoding
    this.#file = file
  }

  /**
   * Reads a piece, and appends a newline if the file's last line has none, because programs expect one.
   * @throws WorkloadError INPUT
   */
  read(headerBytes: Buffer, start: number, bytes: number): Buffer {
    // A worker can request its next piece while the map is ending. A file opened then would never be closed.
    if (this.#isClosed) throw mapInputError('the map has ended')
    this.#fd ??= openSync(this.#file.path, 'r')
    const { path, changedAt } = this.#file
    // In a snapshot of `--on`, a later submission can change a file's time, but never its content.
    if (fstatSync(this.#fd).mtimeMs !== changedAt && originalPath(path) === path) throw fileChangedError(this.#file)
    const raw = Buffer.concat([headerBytes], headerBytes.length + bytes)
    readSync(this.#fd, raw, headerBytes.length, bytes, start)
    // UTF-16 is converted, because only the first piece has the byte-order mark by which a program could detect it.
    const text = this.#encoding === 'utf-8' ? raw : Buffer.from(new TextDecoder(this.#encoding).decode(raw))
    return text.at(-1) === LINE_FEED ? text : Buffer.concat([text, Buffer.of(LINE_FEED)])
  }

  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd)
    this.#fd = undefined
    this.#isClosed = true
  }
}

/**
 * Checks that an input file is unchanged. Accepts a new modification time if the content is the same, as after `touch`
 * or `git checkout`.
 * @throws WorkloadError INPUT
 */
export async function checkUnchanged(file: InputFile, { size, mtimeMs }: Stats): Promise<void> {
  if (size !== file.bytes) throw fileChangedError(file)
  if (mtimeMs === file.changedAt) return
  if ((await digestOfFile(file.path)) !== file.content?.digest) throw fileChangedError(file)
  file.changedAt = mtimeMs
}

function fileChangedError({ path }: InputFile): WorkloadError {
  return mapInputError(`${path} has changed since the map started: run the same command again to process the changes`)
}
