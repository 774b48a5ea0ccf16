/** What is probably a mistake in the inputs of a map, although the map can run. */
import { readdir } from 'node:fs/promises'
import { editDistance } from '../../../core/config/errors.ts'
import { isTable, type Source } from './sources.ts'

/** `lines.jsnl`, `song.mp3`, `data\a`, `1...9`, `-` for standard input; not `0.5` or `v1.2`. */
const LIKE_A_FILE = /\.\d?[a-z][a-z\d]{0,10}$|\\|\.\.|^-$/i
/** Short words differ from many names by one letter. */
const MIN_SIMILAR = 5
/** So many words are compared with the names in the folder, and so many are named. */
const MAX_COMPARED = 20
const MAX_NAMED = 3

/** @param from the folder in which the inputs were typed */
export async function inputWarnings(sources: readonly Source[], from: string): Promise<string[]> {
  return [...(await mistyped(sources, from)), ...withoutHeader(sources), ...separators(sources)]
}

/** GNU parallel combines the lists around `:::`. */
function separators(sources: readonly Source[]): string[] {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  const separator = words.find((word) => /^::::?\+?$/.test(word))
  if (separator === undefined) return []
  return [
    `${separator} is an input like any other, and lists are not combined: remove it, or write each combination as one input, as in {a,b}-{1,2}`
  ]
}

async function mistyped(sources: readonly Source[], from: string): Promise<string[]> {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  if (words.length === 0) return []
  const names = await readdir(from).catch(() => [])
  const hasFiles = sources.some(({ type }) => type === 'files')
  const suspects = words.filter(
    (word, at) => hasFiles || LIKE_A_FILE.test(word) || (at < MAX_COMPARED && similarName(word, names) !== undefined)
  )
  const warnings = suspects.slice(0, MAX_NAMED).map((word) => {
    const similar = similarName(word, names)
    const advice = similar === undefined ? 'if you meant a file, check its name' : `did you mean ${similar}?`
    return `there is no file '${word}' in ${from}, so the program receives it as a plain string: ${advice}`
  })
  if (suspects.length > MAX_NAMED) warnings.push(`${suspects.length - MAX_NAMED} more inputs are not files either`)
  return warnings
}

/** A name that differs in case, in one or two letters, or by its extension. */
function similarName(word: string, names: readonly string[]): string | undefined {
  const typed = word.toLowerCase()
  const most = word.length < MIN_SIMILAR ? 0 : word.includes('.') ? 2 : 1
  return names.find((name) => {
    const lower = name.toLowerCase()
    if (lower.startsWith(`${typed}.`) && !/\.(?:py|sh)$/.test(lower)) return true
    return Math.abs(lower.length - typed.length) <= most && editDistance(typed, lower) <= most
  })
}

function withoutHeader(sources: readonly Source[]): string[] {
  const table = sources.find((source) => source.type === 'lines' && source.header !== true && isTable(source.file))
  if (table?.type !== 'lines') return []
  return [
    `only the first piece of ${table.file.name} gets its first line: if that is a header, add --header (in a step: header: true) to repeat it in each piece`
  ]
}
