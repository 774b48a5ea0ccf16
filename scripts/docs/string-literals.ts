/** Finds the strings of formatted source code. TypeScript's compiler has no parser that a test could call. */

/** Stands for an interpolated value. */
export const HOLE = '…'

const QUOTED = String.raw`'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"`
const COMMENT = String.raw`//.*|/\*[^]*?\*/`
const REGEXP = String.raw`/(?<=(?:[(,=:[!&|?>{\n]|return) */)(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\[\n])+/`

export function typeScriptStrings(source: string): string[] {
  const token = new RegExp(`${COMMENT}|${REGEXP}|(${QUOTED})|[{}\`]`, 'g')
  const templatePart = /((?:\\[\s\S]|[^\\])*?)(`|\$\{)/y
  const strings: string[] = []
  // For each open brace, the text so far of the template that it interrupts.
  const open: Array<string | undefined> = []
  for (let found = token.exec(source); found !== null; found = token.exec(source)) {
    const [text, quoted] = found
    if (quoted !== undefined) strings.push(quoted.slice(1, -1))
    if (text === '{') open.push(undefined)
    const before = text === '}' ? open.pop() : text === '`' ? '' : undefined
    if (before === undefined) continue
    templatePart.lastIndex = token.lastIndex
    const [all = '', part = '', end] = templatePart.exec(source) ?? []
    token.lastIndex += all.length
    if (end === '`') strings.push(before + part)
    else open.push(before + part + HOLE)
  }
  if (open.length > 0) throw new Error(`unbalanced braces in: ${source.slice(0, 100)}`)
  return strings.map(unescaped)
}

/** Without docstrings. */
export function pythonStrings(source: string): string[] {
  return [...source.matchAll(new RegExp(`#.*|"""[^]*?"""|(${QUOTED})`, 'g'))].flatMap(([, quoted]) =>
    quoted === undefined ? [] : unescaped(quoted.slice(1, -1)).replaceAll(/\{.+?\}/g, HOLE)
  )
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character))
}
