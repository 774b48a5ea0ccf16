/** Warns about probable mistakes in a map's inputs that do not prevent it from running. */
import { readdir } from 'node:fs/promises'
import { distance } from 'fastest-levenshtein'
import { isTable, type Source } from './sources.ts'

/**
 * Matches inputs that were probably not meant as plain strings: `lines.jsnl`, `song.mp3`, `data\a`, `1...9`, or `-` for
 * stdin. Not `0.5` or `v1.2`.
 */
const LOOKS_LIKE_PATH = /\.\d?[a-z][a-z\d]{0,10}$|\\|\.\.|^-$/i
/** Shorter inputs get no fuzzy matching, because they are within one letter of many names. */
const MIN_FUZZY_LENGTH = 5
/** How many inputs are compared with the directory's file names, and how many get their own warning. */
const MAX_COMPARED = 20
const MAX_WARNINGS = 3

/** @param from the directory that the inputs are relative to */
export async function inputWarnings(sources: readonly Source[], from: string): Promise<string[]> {
  return [...(await typoWarnings(sources, from)), ...missingHeaderWarnings(sources), ...separatorWarnings(sources)]
}

/** Warns about `:::`, with which GNU parallel combines lists, but Swarm does not. */
function separatorWarnings(sources: readonly Source[]): string[] {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  const separator = words.find((word) => /^::::?\+?$/.test(word))
  if (separator === undefined) return []
  return [
    `${separator} is an input like any other, and lists are not combined: remove it, or write each combination as one input, as in {a,b}-{1,2}`
  ]
}

async function typoWarnings(sources: readonly Source[], from: string): Promise<string[]> {
  const words = sources.flatMap((source) => (source.type === 'words' ? source.words : []))
  if (words.length === 0) return []
  const names = await readdir(from).catch(() => [])
  const hasFiles = sources.some(({ type }) => type === 'files')
  const suspects = words.filter(
    (word, at) =>
      hasFiles || LOOKS_LIKE_PATH.test(word) || (at < MAX_COMPARED && similarName(word, names) !== undefined)
  )
  const warnings = suspects.slice(0, MAX_WARNINGS).map((word) => {
    const similar = similarName(word, names)
    const advice = similar === undefined ? 'if you meant a file, check its name' : `did you mean ${similar}?`
    return `there is no file '${word}' in ${from}, so the program receives it as a plain string: ${advice}`
  })
  if (suspects.length > MAX_WARNINGS)
    warnings.push(`${suspects.length - MAX_WARNINGS} more inputs are not files either`)
  return warnings
}

/** Finds a file name that differs only in case, by one or two letters, or by its extension. */
function similarName(word: string, names: readonly string[]): string | undefined {
  const lowerWord = word.toLowerCase()
  const maxDistance = word.length < MIN_FUZZY_LENGTH ? 0 : word.includes('.') ? 2 : 1
  return names.find((name) => {
    const lower = name.toLowerCase()
    if (lower.startsWith(`${lowerWord}.`) && !/\.(?:py|sh)$/.test(lower)) return true
    return Math.abs(lower.length - lowerWord.length) <= maxDistance && distance(lowerWord, lower) <= maxDistance
  })
}

function missingHeaderWarnings(sources: readonly Source[]): string[] {
  const table = sources.find((source) => source.type === 'lines' && source.header !== true && isTable(source.file))
  if (table?.type !== 'lines') return []
  return [
    `only the first piece of ${table.file.name} gets its first line: if that is a header, add --header (in a step: header: true) to repeat it in each piece`
  ]
}
