/**
 * Extracts the string literals from formatted source code. It uses regular expressions, because the TypeScript compiler
 * exposes no parser that a test could call.
 */

/** The placeholder for an interpolated value. */
export const HOLE = '…'

const QUOTED = String.raw`'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"`
const COMMENT = String.raw`//.*|/\*[^]*?\*/`
const REGEXP = String.raw`/(?<=(?:[(,=:[!&|?>{\n]|return) */)(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\[\n])+/`

export function typeScriptStrings(source: string): string[] {
  const token = new RegExp(`${COMMENT}|${REGEXP}|(${QUOTED})|[{}\`]`, 'g')
  const templatePart = /((?:\\[\s\S]|[^\\])*?)(`|\$\{)/y
  const strings: string[] = []
  // A stack with one item per open brace: the template literal's text so far for a `${`, or undefined for an ordinary
  // brace.
  const braceStack: Array<string | undefined> = []
  for (let match = token.exec(source); match !== null; match = token.exec(source)) {
    const [text, quoted] = match
    if (quoted !== undefined) strings.push(quoted.slice(1, -1))
    if (text === '{') braceStack.push(undefined)
    const templatePrefix = text === '}' ? braceStack.pop() : text === '`' ? '' : undefined
    if (templatePrefix === undefined) continue
    templatePart.lastIndex = token.lastIndex
    const [consumed = '', part = '', end] = templatePart.exec(source) ?? []
    token.lastIndex += consumed.length
    if (end === '`') strings.push(templatePrefix + part)
    else braceStack.push(templatePrefix + part + HOLE)
  }
  if (braceStack.length > 0) throw new Error(`unbalanced braces in: ${source.slice(0, 100)}`)
  return strings.map(unescaped)
}

/** The string literals of Python code, excluding docstrings. */
export function pythonStrings(source: string): string[] {
  return [...source.matchAll(new RegExp(`#.*|"""[^]*?"""|(${QUOTED})`, 'g'))].flatMap(([, quoted]) =>
    quoted === undefined ? [] : unescaped(quoted.slice(1, -1)).replaceAll(/\{.+?\}/g, HOLE)
  )
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character))
}
