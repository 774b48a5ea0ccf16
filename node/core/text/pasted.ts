/**
 * Undoes what chats, mail programs and word processors do to text: invisible characters, no-break spaces, curly quotes and
 * broken lines.
 */

const INVISIBLE = /\p{Default_Ignorable_Code_Point}+/gu
const NO_BREAK = '\\u00a0\\u2000-\\u200a\\u202f\\u205f\\u3000'
const isAscii = (character = ''): boolean => character < '\u0080'

/** Removes invisible characters between ASCII ones. Beside others they can have a meaning, as in emoji, Persian and Thai. */
function withoutInvisible(text: string): string {
  const isPlain = (character = ''): boolean => isAscii(character) || /[\s“”„‘’]/.test(character)
  return text.replaceAll(INVISIBLE, (run, at: number) =>
    isPlain(text[at - 1]) && isPlain(text[at + run.length]) ? '' : run
  )
}

/** An id, a name or the value of a setting. */
export function pastedValue(text: string): string {
  return withoutInvisible(text).trim()
}

/** An invitation or a key, which is one ASCII word: without line breaks, a mail's `>`, and the quotes or brackets around it. */
export function pastedToken(text: string): string {
  const word = text.replaceAll(INVISIBLE, '').replaceAll(/[\s<>`'"“”„‘’‚«»*()]/g, '')
  return word.replaceAll(/[\u2010-\u2015\u2212]/g, '-').replace(/[.,;!]$/, '')
}

/** A line's indentation, dashes of lists, and its key with `:` or `=`. */
const HEAD = /^\s*(?:-\s+)*(?:(?:export\s+)?[\w.-]+\s*(?::(?:\s+|$)|=\s*))?/
/** An escaped quote opens nothing. Otherwise each one in an unclosed string would be read to the end of the line. */
const QUOTED = /((?<!\\)"(?:[^"\\]|\\.)*"|'[^']*')/
const SPACES = new RegExp(`[${NO_BREAK}]`, 'g')
const BEFORE_COMMENT = new RegExp(`[${NO_BREAK}](?=\\s{0,64}#)`, 'g')
const AT_END = new RegExp(`[ ${NO_BREAK}]{1,64}$`)

/**
 * The text of a YAML or env file. Only its syntax is mended: what stands in straight quotes stays as it is, and so do the spaces
 * and quotes inside a value.
 */
export function pastedLines(text: string): string {
  return withoutFence(text).replaceAll(/[^\r\n]+/g, (line) => (/^[\0-\x7f]*$/.test(line) ? line : pastedLine(line)))
}

function pastedLine(pasted: string): string {
  const line = outsideQuotes(pasted, withoutInvisible)
  const [head = ''] = HEAD.exec(line) ?? []
  const value = outsideQuotes(line.slice(head.length), (part) => part.replaceAll(BEFORE_COMMENT, ' ')).replace(
    AT_END,
    ''
  )
  // Without a key or a dash, this is a line of a longer text.
  if (head.trim() === '') return `${head.replaceAll(SPACES, ' ')}${value}`
  const isCollection = /^[[{]/.test(value) && !head.includes('=')
  const mended = isCollection
    ? outsideQuotes(value, straightened)
    : value.replace(/^[“„]([^"“”„\\]*)[”“](?=\s*$|\s+#)/, '"$1"').replace(/^‘([^'‘’]*)’(?=\s*$|\s+#)/, "'$1'")
  return `${head.replaceAll(SPACES, ' ')}${mended}`
}

/** The text of an ignore file. A pattern counts both as it is and cleaned, since a file's name may have such characters. */
export function pastedPatterns(text: string): string {
  const spellings = text.split(/\r?\n/).flatMap((line) => {
    const clean = withoutInvisible(line)
      .replace(/^\u00a0+/, '')
      .replaceAll(SPACES, ' ')
    return clean === line ? [line] : [line, clean]
  })
  return spellings.join('\n')
}

/** JSON that does not parse as it is. */
export function pastedJson(text: string): string {
  return outsideQuotes(withoutFence(text), (part) => straightened(withoutInvisible(part)))
}

/** Blanks the first and last line of a Markdown code block, so that line numbers stay. */
function withoutFence(text: string): string {
  const end = text.trimEnd()
  return /^\s*```\w*\r?\n/.test(end) && end.endsWith('\n```') ? end.replace(/```\w*/, '').slice(0, -3) : text
}

function straightened(text: string): string {
  return text
    .replaceAll(SPACES, ' ')
    .replaceAll(/[“„]([^“”„]*)[”“]/g, '"$1"')
    .replaceAll(/‘([^‘’]*)’/g, "'$1'")
}

function outsideQuotes(text: string, mend: (part: string) => string): string {
  return text
    .split(QUOTED)
    .map((part, at) => (at % 2 === 0 ? mend(part) : part))
    .join('')
}
