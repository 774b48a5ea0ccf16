/**
 * Reads files of variables: lines of `NAME=VALUE`, as shells, Docker and dotenv understand them. Where those differ, a value
 * stays as it is written: `#` begins a comment only after a blank, and `$` has no meaning.
 */
import { SwarmError } from '../../../protocol/errors.ts'
import { pastedLines } from '../text/pasted.ts'

/** One line of a file, or several if the value is in quotes. */
export interface EnvEntry {
  /** The line on which it begins, from 1. */
  line: number
  name: string
  /** Undefined for a name alone. */
  value: string | undefined
}

/** A line that has no clear meaning. The message never shows the line, since values are secret. */
export class EnvFileError extends SwarmError<'ERR_ENV_FILE'> {
  override readonly hint: string

  constructor(message: string, hint: string) {
    super('EnvFileError', 'ERR_ENV_FILE', message)
    this.hint = hint
  }
}

/** What may follow a value in quotes on its line. */
const END_OF_VALUE = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y

/**
 * Reads the text of a file.
 * @param name how messages call the file
 * @throws EnvFileError
 */
export function parseEnvFile(text: string, name: string): EnvEntry[] {
  const normal = pastedLines(text).replaceAll(/\r\n?/g, '\n')
  const entries: EnvEntry[] = []
  let from = 0
  let line = 1
  while (from < normal.length) {
    const { entry, end } = readEntry(normal, from, line, name)
    if (entry !== undefined) entries.push(entry)
    for (let at = normal.indexOf('\n', from); at !== -1 && at < end; at = normal.indexOf('\n', at + 1)) line++
    from = end
  }
  return entries
}

/** Reads the entry that begins at `from`. `end` is where the next line begins. */
function readEntry(text: string, from: number, line: number, file: string): { entry?: EnvEntry; end: number } {
  const lineEnd = endOfLine(text, from)
  const whole = text.slice(from, lineEnd)
  const end = lineEnd + 1
  const bare = whole.trim()
  if (bare === '' || bare.startsWith('#')) return { end }
  const equals = withoutComment(whole).indexOf('=')
  const name = (equals === -1 ? withoutComment(whole) : whole.slice(0, equals)).trim().replace(/^export\s+/, '')
  if (equals === -1) return { entry: { line, name, value: undefined }, end }
  const start = from + equals + 1 + (/^[ \t]*/.exec(whole.slice(equals + 1))?.[0].length ?? 0)
  const close = closingQuote(text, start)
  if (close === -1) return { entry: { line, name, value: withoutComment(whole.slice(equals + 1)).trim() }, end }
  END_OF_VALUE.lastIndex = close + 1
  if (!END_OF_VALUE.test(text))
    throw new EnvFileError(
      `${file}, line ${line}: unexpected text after the closing quote`,
      `wrap the whole value in one pair of quotes; K='{"lr": 1}' keeps the double quotes`
    )
  const value = text.slice(start + 1, close)
  return { entry: { line, name, value: text[start] === '"' ? unescape(value) : value }, end: END_OF_VALUE.lastIndex }
}

function endOfLine(text: string, from: number): number {
  const end = text.indexOf('\n', from)
  return end === -1 ? text.length : end
}

function withoutComment(text: string): string {
  return text.replace(/\s#.*$/s, '')
}

/** Where the quote that begins at `start` ends, or -1 if there is none. It may end on a later line. */
function closingQuote(text: string, start: number): number {
  const quote = text[start] ?? ''
  if (quote === "'" || quote === '`') return text.indexOf(quote, start + 1)
  if (quote !== '"') return -1
  const first = text.indexOf('"', start + 1)
  // A folder of Windows, as in "C:\runs\": the only quote that follows on the line ends it.
  if (text[first - 1] === '\\' && /^[ \t]*(?:#.*)?$/s.test(text.slice(first + 1, endOfLine(text, first)))) {
    if (first < endOfLine(text, start)) return first
  }
  let at = first
  while (at !== -1 && isEscaped(text, at, start)) at = text.indexOf('"', at + 1)
  return at
}

/** Whether an odd number of backslashes stands before a place. */
function isEscaped(text: string, place: number, start: number): boolean {
  let count = 0
  while (place - 1 - count > start && text[place - 1 - count] === '\\') count++
  return count % 2 === 1
}

/** `\n` is a line feed. Other backslashes stay, as in paths of Windows, unless the value also has quotes with one (`\"`). */
function unescape(value: string): string {
  if (!value.includes('\\"')) return value.replaceAll('\\n', '\n')
  return value.replaceAll(/\\(["\\n])/g, (_, letter: string) => (letter === 'n' ? '\n' : letter))
}
