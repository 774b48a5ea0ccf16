/**
 * Parses env files: `NAME=VALUE` lines, as shells, Docker and dotenv read them. Where those disagree, the value is
 * taken literally: `#` starts a comment only after whitespace, and `$` is not expanded.
 */
import { SwarmError } from '../../../protocol/errors.ts'
import { pastedLines } from '../text/pasted.ts'

/** One variable. A quoted value may span several lines. */
export interface EnvEntry {
  /** The 1-based line on which it starts. */
  line: number
  name: string
  /** Undefined if the line has only a name. */
  value: string | undefined
}

/** An ambiguous line. The message never includes the line, since values are secret. */
export class EnvFileError extends SwarmError<'ERR_ENV_FILE'> {
  override readonly hint: string

  constructor(message: string, hint: string) {
    super('EnvFileError', 'ERR_ENV_FILE', message)
    this.hint = hint
  }
}

const QUOTES_HINT = `wrap the whole value in one pair of quotes; single quotes keep " and \\, as in K='{"lr": 1}'`

/** Matches the rest of the line after a closing quote: only whitespace and a comment. */
const END_OF_VALUE = /[ \t]*(?:#[^\n]*)?(?:\n|$)/y

/**
 * @param name the file's name in error messages
 * @throws EnvFileError
 */
export function parseEnvFile(text: string, name: string): EnvEntry[] {
  const normalized = pastedLines(text).replaceAll(/\r\n?/g, '\n')
  const entries: EnvEntry[] = []
  let from = 0
  let line = 1
  while (from < normalized.length) {
    const { entry, end } = readEntry(normalized, from, line, name)
    if (entry !== undefined) entries.push(entry)
    for (
      let index = normalized.indexOf('\n', from);
      index !== -1 && index < end;
      index = normalized.indexOf('\n', index + 1)
    )
      line++
    from = end
  }
  return entries
}

/** Reads the entry that begins at `from`. `end` is where the next line begins. */
function readEntry(text: string, from: number, line: number, file: string): { entry?: EnvEntry; end: number } {
  const lineEnd = endOfLine(text, from)
  const lineText = text.slice(from, lineEnd)
  const end = lineEnd + 1
  const trimmed = lineText.trim()
  if (trimmed === '' || trimmed.startsWith('#')) return { end }
  const equals = withoutComment(lineText).indexOf('=')
  const name = (equals === -1 ? withoutComment(lineText) : lineText.slice(0, equals)).trim().replace(/^export\s+/, '')
  if (equals === -1) return { entry: { line, name, value: undefined }, end }
  const start = from + equals + 1 + (/^[ \t]*/.exec(lineText.slice(equals + 1))?.[0].length ?? 0)
  const close = closingQuote(text, start)
  if (close === -1) {
    const value = withoutComment(lineText.slice(equals + 1)).trim()
    if (!/^".*"/.test(value)) return { entry: { line, name, value }, end }
    throw new EnvFileError(`${file}, line ${line}: a backslash escapes the closing quote`, QUOTES_HINT)
  }
  END_OF_VALUE.lastIndex = close + 1
  if (!END_OF_VALUE.test(text))
    throw new EnvFileError(`${file}, line ${line}: unexpected text after the closing quote`, QUOTES_HINT)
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

/** The index of the quote that closes the one at `start`, possibly on a later line, or -1 if there is none. */
function closingQuote(text: string, start: number): number {
  const quote = text[start] ?? ''
  if (quote === "'" || quote === '`') return text.indexOf(quote, start + 1)
  if (quote !== '"') return -1
  let index = text.indexOf('"', start + 1)
  while (index !== -1 && isEscaped(text, index, start)) index = text.indexOf('"', index + 1)
  return index
}

/** Whether an odd number of backslashes precedes `position`. */
function isEscaped(text: string, position: number, start: number): boolean {
  let count = 0
  while (position - 1 - count > start && text[position - 1 - count] === '\\') count++
  return count % 2 === 1
}

/**
 * Converts an escaped `n` to a line feed. Other backslashes are kept, as dotenv keeps them, unless the value also
 * contains escaped quotes (`\"`).
 */
function unescape(value: string): string {
  if (!value.includes('\\"')) return value.replaceAll('\\n', '\n')
  return value.replaceAll(/\\(["\\n])/g, (_, letter: string) => (letter === 'n' ? '\n' : letter))
}
