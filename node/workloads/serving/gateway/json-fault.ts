/** Finds what is wrong with a text that `JSON.parse` refuses, and says it for people who wrote it by hand. */

/** A number, a word, the beginning of a comment, or any one character. */
const WORD = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|\/[/*]|[A-Za-z_$][\w$]*|[^]/y
const SPACE = /[ \t\r\n]*/y
const ESCAPE = /\\(?:["\\/bfnrt]|u[\dA-Fa-f]{4})/y
const CLOSING: Record<string, string> = { '{': '}', '[': ']' }
const [QUOTE, BACKSLASH, BLANK] = [0x22, 0x5c, 0x20]
const MAX_SHOWN = 40
/** The node does nothing else meanwhile, so it does not look further. */
const MAX_WORDS = 100_000

/** What may come next. */
type Next = 'value' | 'name' | 'colon' | 'more'

/** The first fault and its place, such as "a comma too many at line 3, column 5". Undefined if there is none. */
export function jsonFault(text: string): string | undefined {
  const open: string[] = []
  let next: Next = 'value'
  let [before, beforeAt] = ['', 0]
  for (let [at, words] = [0, 0]; ; words++) {
    if (words === MAX_WORDS) return `a syntax error somewhere after ${place(text, at)}`
    at += matchAt(SPACE, text, at).length
    const inside = open.at(-1)
    const closing = CLOSING[inside ?? '']
    const isOver = closing === undefined && next === 'more'
    if (at === text.length)
      return isOver ? undefined : `${closing === undefined ? 'nothing' : `no ${closing}`} at its end`
    const isText = text.charCodeAt(at) === QUOTE
    const word = isText ? textAt(text, at) : matchAt(WORD, text, at)
    if (isOver) return `unexpected data after its end, at ${place(text, at)}`
    if (word === closing && (next === 'more' || before === inside)) {
      open.pop()
      next = 'more'
    } else if (next === 'more' && word === ',') next = inside === '{' ? 'name' : 'value'
    else if (next === 'colon' && word === ':') next = 'value'
    else if (next === 'name' && word.length > 1 && isText) next = 'colon'
    else if (next === 'value' && Object.hasOwn(CLOSING, word)) {
      open.push(word)
      next = word === '{' ? 'name' : 'value'
    } else if (next === 'value' && (isText ? word.length > 1 : /^(?:-?\d|true$|false$|null$)/.test(word))) next = 'more'
    else if (before === ',' && (word === closing || word === ',')) return `an extra comma at ${place(text, beforeAt)}`
    else return `${faultOf(word, next)} at ${place(text, at)}`
    ;[before, beforeAt] = [word, at]
    at += word.length
  }
}

/** A text with its quotes, or only the first quote if something is wrong with it. Long ones are too much for an expression. */
function textAt(text: string, from: number): string {
  for (let at = from + 1; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) return text.slice(from, at + 1)
    if (code < BLANK) break
    if (code !== BACKSLASH) continue
    const { length } = matchAt(ESCAPE, text, at)
    if (length === 0) break
    at += length - 1
  }
  return '"'
}

function matchAt(expression: RegExp, text: string, at: number): string {
  expression.lastIndex = at
  return expression.exec(text)?.[0] ?? ''
}

function faultOf(word: string, next: Next): string {
  if (["'", '“', '”', '„'].includes(word)) return `${word} instead of "`
  if (['//', '/*', '#'].includes(word)) return 'a comment, which JSON does not allow,'
  if (next === 'colon') return 'no colon'
  if (next === 'more' && !/^[}\]:]$/.test(word)) return 'no comma'
  if (word === '"') return 'a string with a line break, an invalid escape or no closing quote'
  if (next === 'name' && /^[\w$]/.test(word)) return `an unquoted key (${word.slice(0, MAX_SHOWN)})`
  return `an unexpected ${word.slice(0, MAX_SHOWN)}`
}

function place(text: string, at: number): string {
  let [line, start] = [1, 0]
  for (let end = text.indexOf('\n'); end >= 0 && end < at; end = text.indexOf('\n', start))
    [line, start] = [line + 1, end + 1]
  return `line ${line}, column ${at - start + 1}`
}
