/** Finds the inputs of a map from the words that its user has typed. */
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { basename, relative, resolve } from 'node:path'
import { isUtf16, wideEncodingOf } from '../../../core/disk/text-file.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { pathProblem } from '../../../files/archive/names.ts'
import { WorkloadError } from '../../base/errors.ts'
import { matches, PATTERN, type PatternPlace } from './patterns.ts'
import { checkGranted } from '../../../core/disk/granted.ts'
import { checkPatternGranted } from './grants.ts'

/** A file as it was when the map began. */
export interface InputFile {
  /** Absolute. */
  path: string
  /** Where programs find it, in their working directory. */
  name: string
  /** What stands for `{}`, if that is not `name`. */
  word?: string
  bytes: number
  changedAt: number
  isExecutable?: true
  /** Its SHA-256, and the file's stamp when that was computed. Absent in maps of 0.3.0. */
  content?: { digest: string; stamp: string }
}

/** Where pieces come from. */
export type Source =
  /** A piece is a number. With a width, it has zeros in front. */
  | { type: 'numbers'; first: number; last: number; width: number }
  | { type: 'words'; words: string[] }
  | { type: 'files'; files: InputFile[] }
  /** A piece is so many lines of a file. With `header`, the first line comes before those of each piece. */
  | { type: 'lines'; file: InputFile; each: number; header?: true }

export const NUMBERS = /^(-?\d{1,15})\.\.(-?\d{1,15})$/
/** Standard input, and what a shell makes of `<(…)`. The node would open a file descriptor of its own. */
export const STREAM = /^(?:\/dev\/(?:stdin$|fd\/)|\/proc\/self\/)/
/** More would be a typing error. */
const MAX_PIECES = 10_000_000
/** How the files begin in which tables and lines often come, in hexadecimal. */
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

export interface SourceOptions extends PatternPlace {
  /** How many lines of a file are a piece. Default: a file is a piece */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. */
  header?: boolean | undefined
}

/** @throws EntryError INPUT */
export async function findSources(words: readonly string[], options: SourceOptions): Promise<Source[]> {
  if (options.header === true && options.chunk === undefined)
    throw wrong('--header repeats the first line of a file in each chunk: add --chunk, or omit --header')
  const header = options.header === true ? { header: true as const } : {}
  const sources: Source[] = []
  for (const word of words) {
    const source = await sourceOf(word, options)
    const last = sources.at(-1)
    if (last?.type === 'words' && source.type === 'words') last.words.push(...source.words)
    else if (last?.type === 'files' && source.type === 'files') last.files.push(...source.files)
    else sources.push(source)
    if (options.chunk === undefined) continue
    if (source.type !== 'files')
      throw wrong(`'${word}' is not a file, and --chunk splits files into pieces: pass a file, or omit --chunk`)
    for (const file of source.files) await checkLines(file)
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
 * The paths of the input files that only their own piece gets. One that the command or a variable names, as in
 * `diff {} in/first.txt`, is part of the program too.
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

async function sourceOf(word: string, place: SourceOptions): Promise<Source> {
  const { from, isResult = false } = place
  const numbers = NUMBERS.exec(word)
  if (numbers !== null) return numbersIn(word, numbers[1] ?? '', numbers[2] ?? '')
  if (STREAM.test(word))
    throw wrong(`a map cannot read its inputs from a pipe ('${word}'): save them to a file and pass that`)
  const path = resolve(from, word)
  const found = await stat(path).catch(() => undefined)
  if (found === undefined) await checkPatternGranted(word, from)
  else checkGranted(path)
  if (found?.isFile() === true) return { type: 'files', files: [await inputFile(word, from)] }
  if (found?.isDirectory() === true)
    throw wrong(`'${word}' is a directory: pass its files, like '${word.replace(/\/+$/, '')}/*'`)
  if (PATTERN.test(word)) {
    const files: InputFile[] = []
    const folders: string[] = []
    const { names, leftOut } = await matches(word, place)
    for (const name of names) {
      const one = resolve(from, name)
      const info = await stat(one).catch((error: NodeJS.ErrnoException) => {
        const why = name.includes('\ufffd') ? 'its name is not UTF-8' : `it cannot be read (${error.code})`
        throw wrong(`'${word}' matches ${shownName(name)}, but ${why}: rename or remove it, or narrow the pattern`)
      })
      // Matches come without the ./ of their pattern.
      if (info.isFile()) files.push(await inputFile(word.startsWith('./') ? `./${name}` : name, from))
      else if (info.isDirectory()) folders.push(name)
    }
    if (folders.length > 0 && !word.includes('**')) {
      const which = folders.length === 1 ? 'the directory' : `${folders.length} directories, such as`
      const problem = `'${word}' matches ${which} ${shownName(folders[0] ?? '')}, but only files can be pieces: to include files in subdirectories, add '${word.replace(/\/+$/, '')}/**/*'`
      if (files.length === 0 && leftOut.length === 0) throw wrong(problem)
      place.warn?.(problem)
    }
    if (files.length === 0 && leftOut.length > 0)
      throw wrong(`everything that '${word}' matches is excluded: ${leftOut[0]}`)
    if (files.length === 0) throw wrong(`no file matches '${word}' in ${from}: check the pattern and the directory`)
    return { type: 'files', files }
  }
  if (isResult || word.includes('/')) throw wrong(`there is no file ${path}: check its name`)
  return { type: 'words', words: [word] }
}

/** One sentence for each thing that `findSources` leaves out. */
export async function leftOutOfInputs(words: readonly string[], place: PatternPlace): Promise<string[]> {
  const notes: string[] = []
  for (const word of words)
    if (PATTERN.test(word) && (await stat(resolve(place.from, word)).catch(() => undefined)) === undefined)
      notes.push(...(await matches(word, place)).leftOut)
  return notes
}

function numbersIn(word: string, from: string, to: string): Source {
  const first = Number(from)
  const last = Number(to)
  if (first > last) throw wrong(`${word} is a descending range: write ${to}..${from}`)
  if (last - first >= MAX_PIECES)
    throw wrong(`${word} has more than ${MAX_PIECES} pieces: process several inputs per piece`)
  return { type: 'numbers', first, last, width: /^0\d/.test(from) ? from.length : 0 }
}

/** The file of a piece, which has a place of its own in the working directory of the program. */
async function inputFile(typed: string, from: string): Promise<InputFile> {
  const path = resolve(from, typed)
  const { size, mtimeMs, mode } = await stat(path)
  // From outside of the folder, such as ../data/a.wav.
  const inside = relative(from, path).replace(/^(\.\.\/)+/, '')
  const name = pathProblem(inside) === undefined ? inside : basename(path)
  // ./-a.mp4 is typed so that programs do not take it for a flag.
  const word = name.startsWith('-') && !typed.startsWith('-') ? { word: `./${name}` } : {}
  const executable = (mode & 0o100) === 0 ? {} : { isExecutable: true as const }
  return { path, name, ...word, bytes: size, changedAt: mtimeMs, ...executable }
}

/** Bytes that look like line ends occur in any file, and pieces cut at them would be garbage. */
async function checkLines({ path, name }: InputFile): Promise<void> {
  const chunks = createReadStream(path, { end: 15 }) as AsyncIterable<Buffer>
  const start = Buffer.concat(await Array.fromAsync(chunks))
  const format = Object.keys(BINARY_FORMATS).find((one) => BINARY_FORMATS[one]?.test(start.toString('hex')))
  if (format !== undefined)
    throw wrong(`${name} is a ${format} file, and --chunk splits lines of text: decompress it first, or omit --chunk`)
  const encoding = wideEncodingOf(start)
  if (encoding !== undefined && !isUtf16(encoding))
    throw wrong(`${name} is ${encoding}, which --chunk cannot split: save it as UTF-8`)
}

export function wrong(message: string): WorkloadError {
  return new WorkloadError('map', 'INPUT', message)
}
