/** Puts a piece into the command of a map, where `{}` or one of GNU parallel's other placeholders stands for it. */
import { posix } from 'node:path'
import { quoteForShell, type Quoting, quotingOf, shellLineAt } from './shell-line.ts'

const withoutExtension = (name: string): string => name.slice(0, name.length - posix.extname(name).length)

const VALUES: Record<string, (name: string) => string> = {
  '{}': (name) => name,
  '{.}': withoutExtension,
  '{/}': (name) => posix.basename(name),
  '{//}': (name) => posix.dirname(name),
  '{/.}': (name) => withoutExtension(posix.basename(name))
}

/** The braces in `"{} of {}".format(…)` are Python's. */
const PLACEHOLDER = /\{(?:|\.|\/|\/\/|\/\.)\}(?![^"'\n]*["']\.format\()/g
/** Means the same to a shell in quotes and outside of them. It stays as it is, so that `$(({} + 1))` and `{1..{}}` work. */
const PLAIN = /^[\w./+-]+$/
const PYTHON = /(?:^|\/)python[\d.]*$/
const PYTHON_IN_LINE = /\bpython[\d.]*\s+(?:-\w+\s+)*-\w*c\s*(?:'[^']*'|"(?:\\.|[^"\\])*")/g
/** Code that a shell line hands to a second shell. */
const SHELL_IN_LINE = /\b(?:(?:ba|da|k|z)?sh\s+(?:-\w+\s+)*-\w*c|eval)\s*(?:'[^']*'|"(?:\\.|[^"\\])*")/g
const UNSUPPORTED = /(?<!\$)\{(?:#|%|=.+?=|\d+(?:\.|\/|\/\/|\/\.))\}/
/** GNU parallel's `{1}` and `{2}`. After other text, `{2}` is more likely a count in a regular expression. */
const POSITIONAL = /(?:(?<!\$|\\\w|[\])])\{1\}|(?<![^\s=])\{[1-9]\})(?![^"'\n]*["']\.format\()/

const EXPANSION: Record<Exclude<Quoting, 'escaped' | 'verbatim'>, (variable: string) => string> = {
  none: (variable) => `"\${${variable}}"`,
  double: (variable) => `\${${variable}}`,
  single: (variable) => `'"\${${variable}}"'`,
  ansi: (variable) => `'"\${${variable}}"$'`
}

export function placeholdersIn(command: readonly string[]): string[] {
  return command.flatMap((word) => word.match(PLACEHOLDER) ?? [])
}

/** @param isFile whether `name` is that of a file. A word that is a whole shell line, as in `sh -c {}`, is meant as one. */
export function fillCommand(command: readonly string[], name: string, isFile: boolean): string[] {
  const lineAt = shellLineAt(command)
  return command.map((word, at) =>
    at === lineAt && (isFile || word !== '{}')
      ? fillShellLine(word, name)
      : word.replace(PLACEHOLDER, (placeholder) => valueOf(placeholder, name))
  )
}

/** The name gets into the line through a variable, whose value a shell never takes for code. */
function fillShellLine(line: string, name: string): string {
  const quoting = quotingOf(line)
  const values: string[] = []
  const filled = line.replace(PLACEHOLDER, (placeholder, at: number) => {
    const value = valueOf(placeholder, name)
    const around = quoting[at] ?? 'none'
    if (around === 'escaped') return placeholder
    // The name would become a part of the variable in `$prefix{}`, and a file descriptor in `{}>out`.
    const wouldMerge = /\$\w+$/.test(line.slice(0, at)) || /[<>]/.test(line.charAt(at + placeholder.length))
    if ((PLAIN.test(value) && !wouldMerge) || around === 'verbatim') return value
    if (!values.includes(value)) values.push(value)
    return EXPANSION[around](`swarm_piece_${values.indexOf(value)}`)
  })
  return values.map((value, at) => `swarm_piece_${at}=${quoteForShell(value)}; `).join('') + filled
}

function valueOf(placeholder: string, name: string): string {
  return VALUES[placeholder]?.(name) ?? placeholder
}

/** Where braces may not do what their author meant. */
export function commandWarnings(command: readonly string[]): string[] {
  const warnings: string[] = []
  const pythonAt = command.findIndex((word) => PYTHON.test(word))
  const flags = pythonAt < 0 ? [] : command.slice(pythonAt + 1)
  const codeAt = flags.findIndex((word) => !word.startsWith('-'))
  const line = command[shellLineAt(command)] ?? ''
  const code = [
    ...(flags[codeAt - 1]?.endsWith('c') === true ? flags.slice(codeAt, codeAt + 1) : []),
    ...(line.match(PYTHON_IN_LINE) ?? [])
  ]
  if (placeholdersIn(code).length > 0)
    warnings.push(
      '{} in the code of python -c is replaced by the piece, even where it means an empty dict: write dict() for that, and pass the piece as an argument after the code'
    )
  if (placeholdersIn(line.match(SHELL_IN_LINE) ?? []).length > 0)
    warnings.push(
      `a second shell reads {} as code, which breaks names with spaces or quotes: pass it as an argument, like sh -c 'cat "$1"' _ {}`
    )
  const [unsupported] = command.flatMap((word) => UNSUPPORTED.exec(word) ?? POSITIONAL.exec(word) ?? [])
  if (unsupported !== undefined)
    warnings.push(
      `${unsupported} is not replaced: the placeholders are ${Object.keys(VALUES).join(' ')}, and $SWARM_PIECE holds the piece number`
    )
  return warnings
}
