/**
 * Cleans up text pasted from chats, email and word processors: invisible characters, no-break spaces, curly quotes and
 * wrapped lines.
 */

const INVISIBLE = /\p{Default_Ignorable_Code_Point}+/gu
const NO_BREAK = '\\u00a0\\u2000-\\u200a\\u202f\\u205f\\u3000'
const isAscii = (character = ''): boolean => character < '\u0080'

/**
 * Removes invisible characters between ASCII ones. Next to other characters they can be meaningful, as in emoji,
 * Persian and Thai.
 */
function withoutInvisible(text: string): string {
  const isPlain = (character = ''): boolean => isAscii(character) || /[\s“”„‘’]/.test(character)
  return text.replaceAll(INVISIBLE, (run, at: number) =>
    isPlain(text[at - 1]) && isPlain(text[at + run.length]) ? '' : run
  )
}

/** Cleans a pasted ID, name or setting value. */
export function pastedValue(text: string): string {
  return withoutInvisible(text).trim()
}

/**
 * Cleans a pasted invitation or key, which is a single ASCII token. Removes line breaks, email `>` quoting, and
 * surrounding quotes or brackets.
 */
export function pastedToken(text: string): string {
  const word = text.replaceAll(INVISIBLE, '').replaceAll(/[\s<>`'"“”„‘’‚«»*()]/g, '')
  return word.replaceAll(/[\u2010-\u2015\u2212]/g, '-').replace(/[.,;!]$/, '')
}

/** Matches a line's indentation, list dashes, and key with its `:` or `=`. */
const HEAD = /^\s*(?:-\s+)*(?:(?:export\s+)?[\w.-]+\s*(?::(?:\s+|$)|=\s*))?/
/**
 * An escaped quote cannot open a string. Otherwise, in an unclosed string, each one would cause a scan to the end of
 * the line.
 */
const QUOTED = /((?<!\\)"(?:[^"\\]|\\.)*"|'[^']*')/
const SPACES = new RegExp(`[${NO_BREAK}]`, 'g')
const SPACE_BEFORE_COMMENT = new RegExp(`[${NO_BREAK}](?=\\s{0,64}#)`, 'g')
const TRAILING_SPACES = new RegExp(`[ ${NO_BREAK}]{1,64}$`)

/**
 * Cleans a pasted YAML or env file. Only its syntax is repaired: text in straight quotes is unchanged, and so are the
 * spaces and quotes inside a value.
 */
export function pastedLines(text: string): string {
  return withoutFence(text).replaceAll(/[^\r\n]+/g, (line) => (/^[\0-\x7f]*$/.test(line) ? line : pastedLine(line)))
}

function pastedLine(pasted: string): string {
  const line = outsideQuotes(pasted, withoutInvisible)
  const [head = ''] = HEAD.exec(line) ?? []
  const value = outsideQuotes(line.slice(head.length), (part) => part.replaceAll(SPACE_BEFORE_COMMENT, ' ')).replace(
    TRAILING_SPACES,
    ''
  )
  // Without a key or a dash, this line continues a multi-line value.
  if (head.trim() === '') return `${head.replaceAll(SPACES, ' ')}${value}`
  const isCollection = /^[[{]/.test(value) && !head.includes('=')
  const repaired = isCollection
    ? outsideQuotes(value, straightenQuotes)
    : value.replace(/^[“„]([^"“”„\\]*)[”“](?=\s*$|\s+#)/, '"$1"').replace(/^‘([^'‘’]*)’(?=\s*$|\s+#)/, "'$1'")
  return `${head.replaceAll(SPACES, ' ')}${repaired}`
}

/**
 * Cleans a pasted ignore file. Each pattern is kept in both its original and cleaned forms, since a file name may
 * contain such characters.
 */
export function pastedPatterns(text: string): string {
  const spellings = text.split(/\r?\n/).flatMap((line) => {
    const clean = withoutInvisible(line)
      .replace(/^\u00a0+/, '')
      .replaceAll(SPACES, ' ')
    return clean === line ? [line] : [line, clean]
  })
  return spellings.join('\n')
}

/** Repairs pasted JSON that failed to parse. */
export function pastedJson(text: string): string {
  return outsideQuotes(withoutFence(text), (part) => straightenQuotes(withoutInvisible(part)))
}

/** Blanks out the fences of a Markdown code block, preserving line numbers. */
function withoutFence(text: string): string {
  const trimmed = text.trimEnd()
  return /^\s*```\w*\r?\n/.test(trimmed) && trimmed.endsWith('\n```')
    ? trimmed.replace(/```\w*/, '').slice(0, -3)
    : text
}

function straightenQuotes(text: string): string {
  return text
    .replaceAll(SPACES, ' ')
    .replaceAll(/[“„]([^“”„]*)[”“]/g, '"$1"')
    .replaceAll(/‘([^‘’]*)’/g, "'$1'")
}

function outsideQuotes(text: string, repair: (part: string) => string): string {
  return text
    .split(QUOTED)
    .map((part, at) => (at % 2 === 0 ? repair(part) : part))
    .join('')
}
