/** Resolves a map's command-line arguments into input sources. */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, relative, resolve } from 'node:path'
import { decodeStream, encodingOf, lossyText, refuseNul, TextFileError } from '../../../core/disk/text-file.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { pathProblem } from '../../../files/archive/names.ts'
import { WorkloadError } from '../../base/errors.ts'
import { matchInputPattern, GLOB_CHARS, type PatternContext } from './patterns.ts'
import { checkGranted } from '../../../core/disk/granted.ts'
import { checkPatternGranted } from './grants.ts'

/** An input file, as it was when the map started. */
export interface InputFile {
  /** The absolute path. */
  path: string
  /** Its path in the program's working directory. */
  name: string
  /** The value that replaces `{}`, if it differs from `name`. */
  word?: string
  bytes: number
  /** Its modification time in ms. */
  changedAt: number
  isExecutable?: true
  /** Its SHA-256, and the file's metadata stamp at the time of hashing. Absent until it has been hashed. */
  content?: { digest: string; stamp: string }
}

/** A source of pieces. `words` are arguments that the program receives as plain strings. */
export type Source =
  /** Each piece is a number, zero-padded to `width`. */
  | { type: 'numbers'; first: number; last: number; width: number }
  | { type: 'words'; words: string[] }
  | { type: 'files'; files: InputFile[] }
  /** Each piece is `each` lines of a file. With `header`, the file's first line is prepended to every piece. */
  | { type: 'lines'; file: InputFile; each: number; header?: true }

export const NUMBER_RANGE = /^(-?\d{1,15})\.\.(-?\d{1,15})$/
/**
 * Matches stdin, and the paths from a shell's `<(…)`. The node would open its own file descriptor instead of the
 * user's.
 */
export const PIPE_PATH = /^(?:\/dev\/(?:stdin$|fd\/)|\/proc\/self\/)/
/** A larger range is probably a typo. */
const MAX_PIECES = 10_000_000
/** As git does, a file counts as binary if this many bytes at its start include a NUL. */
const START_BYTES = 8000
/** The magic bytes, in hexadecimal, of binary formats that often hold tables or text. */
const BINARY_FORMATS: Record<string, RegExp> = {
  gzip: /^1f8b/,
  bzip2: /^425a683.314159/,
  xz: /^fd377a585a00/,
  zstd: /^28b52ffd/,
  'ZIP or Excel': /^504b0304/,
  Parquet: /^5041523115/,
  NumPy: /^934e554d5059/,
  SQLite: /^53514c69746520666f726d6174203300/
}

export interface SourceOptions extends PatternContext {
  /** The number of lines per piece. Default: each file is one piece. */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. */
  header?: boolean | undefined
}

/** Resolves the input arguments, relative to the directory `options.from`. @throws WorkloadError INPUT */
export async function findSources(words: readonly string[], options: SourceOptions): Promise<Source[]> {
  if (options.header === true && options.chunk === undefined)
    throw mapInputError('--header repeats the first line of a file in each chunk: add --chunk, or omit --header')
  const header = options.header === true ? { header: true as const } : {}
  const sources: Source[] = []
  for (const argument of words) {
    const source = await sourceOf(argument, options)
    const last = sources.at(-1)
    if (last?.type === 'words' && source.type === 'words') last.words.push(...source.words)
    else if (last?.type === 'files' && source.type === 'files') last.files.push(...source.files)
    else sources.push(source)
    if (options.chunk === undefined) continue
    if (source.type !== 'files')
      throw mapInputError(
        `'${argument}' is not a file, and --chunk splits files into pieces: pass a file, or omit --chunk`
      )
    for (const file of source.files) await checkIsSplittableText(file)
    const each = options.chunk
    sources.splice(-1, 1, ...source.files.map((file) => ({ type: 'lines' as const, file, each, ...header })))
  }
  return sources
}

export function isTable({ name }: InputFile): boolean {
  return /\.[ct]sv$/i.test(name)
}

export function inputFiles(sources: readonly Source[]): InputFile[] {
  return sources.flatMap((source) => (source.type === 'files' ? source.files : 'file' in source ? [source.file] : []))
}

/** The paths of all input files. */
export function filesOf(sources: readonly Source[]): string[] {
  return inputFiles(sources).map(({ path }) => path)
}

/**
 * The paths of the input files that only their own piece receives. A file that the command or an environment variable
 * names, as in `diff {} in/first.txt`, is part of the program too.
 */
export function filesOfPieces(
  sources: readonly Source[],
  command: readonly string[],
  env: Record<string, string>
): string[] {
  const text = [...command, ...Object.values(env)].join('\n')
  const isNamed = ({ name }: InputFile): boolean => {
    for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1))
      if (!/[\w.-]/.test(text.charAt(at - 1)) && !/[\w./-]/.test(text.charAt(at + name.length))) return true
    return false
  }
  return inputFiles(sources)
    .filter((file) => !isNamed(file))
    .map(({ path }) => path)
}

async function sourceOf(argument: string, context: SourceOptions): Promise<Source> {
  const { from, isResult = false } = context
  const numbers = NUMBER_RANGE.exec(argument)
  if (numbers !== null) return numbersIn(argument, numbers[1] ?? '', numbers[2] ?? '')
  if (PIPE_PATH.test(argument))
    throw mapInputError(`a map cannot read its inputs from a pipe ('${argument}'): save them to a file and pass that`)
  const path = resolve(from, argument)
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) await checkPatternGranted(argument, from)
  else checkGranted(path)
  if (found?.isFile() === true) return { type: 'files', files: [await inputFile(argument, from)] }
  if (found?.isDirectory() === true)
    throw mapInputError(`'${argument}' is a directory: pass its files, like '${argument.replace(/\/+$/, '')}/*'`)
  if (GLOB_CHARS.test(argument)) {
    const files: InputFile[] = []
    const folders: string[] = []
    const { names, leftOut } = await matchInputPattern(argument, context)
    for (const name of names) {
      const matchPath = resolve(from, name)
      const info = await stat(matchPath).catch((error: NodeJS.ErrnoException) => {
        const why = name.includes('\ufffd') ? 'its name is not UTF-8' : `it cannot be read (${error.code})`
        throw mapInputError(
          `'${argument}' matches ${shownName(name)}, but ${why}: rename or remove it, or narrow the pattern`
        )
      })
      // Restore the pattern's leading ./, which glob strips.
      if (info.isFile()) files.push(await inputFile(argument.startsWith('./') ? `./${name}` : name, from))
      else if (info.isDirectory()) folders.push(name)
    }
    if (folders.length > 0 && !argument.includes('**')) {
      const which = folders.length === 1 ? 'the directory' : `${folders.length} directories, such as`
      const problem = `'${argument}' matches ${which} ${shownName(folders[0] ?? '')}, but only files can be pieces: to include files in subdirectories, add '${argument.replace(/\/+$/, '')}/**/*'`
      if (files.length === 0 && leftOut.length === 0) throw mapInputError(problem)
      context.warn?.(problem)
    }
    if (files.length === 0 && leftOut.length > 0)
      throw mapInputError(`everything that '${argument}' matches is excluded: ${leftOut[0]}`)
    if (files.length === 0)
      throw mapInputError(`no file matches '${argument}' in ${from}: check the pattern and the directory`)
    return { type: 'files', files }
  }
  if (isResult || argument.includes('/')) throw mapInputError(`there is no file ${path}: check its name`)
  return { type: 'words', words: [argument] }
}

/** One explanation for each item that `findSources` excludes. */
export async function leftOutOfInputs(words: readonly string[], context: PatternContext): Promise<string[]> {
  const notes: string[] = []
  for (const argument of words)
    if (GLOB_CHARS.test(argument) && (await stat(resolve(context.from, argument)).catch(() => undefined)) === undefined)
      notes.push(...(await matchInputPattern(argument, context)).leftOut)
  return notes
}

function numbersIn(argument: string, from: string, to: string): Source {
  const first = Number(from)
  const last = Number(to)
  if (first > last) throw mapInputError(`${argument} is a descending range: write ${to}..${from}`)
  if (last - first >= MAX_PIECES)
    throw mapInputError(`${argument} has more than ${MAX_PIECES} pieces: process several inputs per piece`)
  return { type: 'numbers', first, last, width: /^0\d/.test(from) ? from.length : 0 }
}

/** Describes an input file, and chooses its path in the program's working directory. */
async function inputFile(pathArgument: string, from: string): Promise<InputFile> {
  const path = resolve(from, pathArgument)
  const { size, mtimeMs, mode } = await stat(path)
  // Strip the leading ../ of a file outside the directory, such as ../data/a.wav.
  const relativePath = relative(from, path).replace(/^(\.\.\/)+/, '')
  const name = pathProblem(relativePath) === undefined ? relativePath : basename(path)
  // Keep the ./ in ./-a.mp4, so that programs do not mistake the name for a flag.
  const word = name.startsWith('-') && !pathArgument.startsWith('-') ? { word: `./${name}` } : {}
  const executable = (mode & 0o100) === 0 ? {} : { isExecutable: true as const }
  return { path, name, ...word, bytes: size, changedAt: mtimeMs, ...executable }
}

/**
 * Rejects binary files, because splitting them at newline bytes would produce garbage. Other bytes reach the program
 * unchanged. Only UTF-16 is converted, so it must be valid throughout.
 */
async function checkIsSplittableText({ path, name }: InputFile): Promise<void> {
  const chunks = createReadStream(path, { end: START_BYTES - 1 }) as AsyncIterable<Buffer>
  const start = Buffer.concat(await Array.fromAsync(chunks))
  const format = Object.keys(BINARY_FORMATS).find((one) => BINARY_FORMATS[one]?.test(start.toString('hex', 0, 16)))
  if (format !== undefined)
    throw mapInputError(
      `${name} is a ${format} file, and --chunk splits lines of text: decompress it first, or omit --chunk`
    )
  const text = lossyText(start)
  try {
    if (encodingOf(start) === 'utf-8') refuseNul(text, name)
    else for await (const _ of decodeStream(createReadStream(path), name));
  } catch (error) {
    throw error instanceof TextFileError ? mapInputError(`${error.message}; ${error.hint}`) : error
  }
  // The whole file would be one piece, or only a header.
  if (/\r./.test(text) && !(await hasLineFeed(path)))
    throw mapInputError(`the lines of ${name} end in CR, which --chunk does not split at: convert it with mac2unix`)
}

async function hasLineFeed(path: string): Promise<boolean> {
  for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) if (chunk.includes('\n')) return true
  return false
}

export function mapInputError(message: string): WorkloadError {
  return new WorkloadError('map', 'INPUT', message)
}
