/** Finds the inputs of a map from the words that its user has typed. */
import { stat } from 'node:fs/promises'
import { basename, relative, resolve } from 'node:path'
import { shownName } from '../../../files/archive/byte-names.ts'
import { pathProblem } from '../../../files/archive/names.ts'
import { EntryError } from '../../entries/errors.ts'
import { matches, PATTERN, type PatternPlace } from './patterns.ts'

/** A file as it was when the map began. */
export interface InputFile {
  /** Absolute. */
  path: string
  /** Where programs find it, in their working directory. */
  name: string
  bytes: number
  changedAt: number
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

const NUMBERS = /^(-?\d{1,15})\.\.(-?\d{1,15})$/
/** More would be a typing error. */
const MAX_PIECES = 10_000_000

export interface SourceOptions extends PatternPlace {
  /** How many lines of a file are a piece. Default: a file is a piece */
  chunk?: number | undefined
  /** Whether each chunk begins with the first line of its file. */
  header?: boolean | undefined
}

/** @throws EntryError INPUT */
export async function findSources(words: readonly string[], options: SourceOptions): Promise<Source[]> {
  if (options.header === true && options.chunk === undefined)
    throw wrong('--header repeats the first line of a file in each chunk: add --chunk, or leave --header out')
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
      throw wrong(`'${word}' is no file, and --chunk cuts files into pieces: name a file, or leave --chunk out`)
    const each = options.chunk
    sources.splice(-1, 1, ...source.files.map((file) => ({ type: 'lines' as const, file, each, ...header })))
  }
  return sources
}

export function isTable({ name }: InputFile): boolean {
  return /\.[ct]sv$/i.test(name)
}

/** The paths of all input files. */
export function filesOf(sources: readonly Source[]): string[] {
  return sources.flatMap((source) => {
    if (source.type === 'files') return source.files.map(({ path }) => path)
    return source.type === 'lines' ? [source.file.path] : []
  })
}

async function sourceOf(word: string, place: PatternPlace): Promise<Source> {
  const { from, isResult = false } = place
  const numbers = NUMBERS.exec(word)
  if (numbers !== null) return numbersIn(word, numbers[1] ?? '', numbers[2] ?? '')
  const path = resolve(from, word)
  const found = await stat(path).catch(() => undefined)
  if (found?.isFile() === true) return { type: 'files', files: [await inputFile(path, from)] }
  if (found?.isDirectory() === true)
    throw wrong(`'${word}' is a folder: name its files, like '${word.replace(/\/+$/, '')}/*'`)
  if (PATTERN.test(word)) {
    const files: InputFile[] = []
    const { names, leftOut } = await matches(word, place)
    for (const name of names) {
      const one = resolve(from, name)
      const info = await stat(one).catch((error: NodeJS.ErrnoException) => {
        const why = name.includes('\ufffd') ? 'its name is not UTF-8' : `it cannot be read (${error.code})`
        throw wrong(`'${word}' matches ${shownName(name)}, but ${why}: rename or remove it, or narrow the pattern`)
      })
      if (info.isFile()) files.push(await inputFile(one, from))
    }
    if (files.length === 0 && leftOut.length > 0) throw wrong(`all that '${word}' matches is left out: ${leftOut[0]}`)
    if (files.length === 0) throw wrong(`no file matches '${word}' in ${from}: check the pattern and the folder`)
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
  const [first, last] = [Number(from), Number(to)]
  if (first > last) throw wrong(`${word} counts down: write ${to}..${from}`)
  if (last - first >= MAX_PIECES) throw wrong(`${word} are more than ${MAX_PIECES} pieces: do several in one`)
  return { type: 'numbers', first, last, width: /^0\d/.test(from) ? from.length : 0 }
}

/** The file of a piece, which has a place of its own in the working directory of the program. */
async function inputFile(path: string, from: string): Promise<InputFile> {
  const { size, mtimeMs } = await stat(path)
  // From outside of the folder, such as ../data/a.wav.
  const name = relative(from, path).replace(/^(\.\.\/)+/, '')
  return { path, name: pathProblem(name) === undefined ? name : basename(path), bytes: size, changedAt: mtimeMs }
}

export function wrong(message: string): EntryError {
  return new EntryError('map', 'INPUT', message)
}
