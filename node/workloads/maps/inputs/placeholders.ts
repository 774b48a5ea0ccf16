/** Substitutes a piece into a map's command, at `{}` or another of GNU parallel's placeholders. */
import { posix } from 'node:path'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { type Quoting, quotingOf, shellLineAt } from './shell-line.ts'

const withoutExtension = (name: string): string => name.slice(0, name.length - posix.extname(name).length)

const PLACEHOLDER_TRANSFORMS: Record<string, (name: string) => string> = {
  '{}': (name) => name,
  '{.}': withoutExtension,
  '{/}': (name) => posix.basename(name),
  '{//}': (name) => posix.dirname(name),
  '{/.}': (name) => withoutExtension(posix.basename(name))
}

/** Matches a placeholder, but not the braces of Python's `"{} of {}".format(…)`. */
const PLACEHOLDER = /\{(?:|\.|\/|\/\/|\/\.)\}(?![^"'\n]*["']\.format\()/g
/**
 * A value that a shell reads the same way with and without quotes. It is inserted literally, so that `$(({} + 1))` and
 * `{1..{}}` work.
 */
const SHELL_SAFE = /^[\w./+-]+$/
const PYTHON = /(?:^|\/)python[\d.]*$/
const PYTHON_IN_LINE = /\bpython[\d.]*\s+(?:-\w+\s+)*-\w*c\s*(?:'[^']*'|"(?:\\.|[^"\\])*")/g
/** Matches code that a shell script passes to a nested shell. */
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

/**
 * @param isFile whether `name` is a file name. If it is not, and the entire script is `{}`, as in `sh -c {}`, it is run
 * as shell code
 */
export function fillCommand(command: readonly string[], name: string, isFile: boolean): string[] {
  const lineAt = shellLineAt(command)
  return command.map((word, at) =>
    at === lineAt && (isFile || word !== '{}')
      ? fillShellLine(word, name)
      : word.replace(PLACEHOLDER, (placeholder) => valueOf(placeholder, name))
  )
}

/** Substitutes the name through a shell variable, so that the shell never interprets it as code. */
function fillShellLine(line: string, name: string): string {
  const quoting = quotingOf(line)
  const values: string[] = []
  const filled = line.replace(PLACEHOLDER, (placeholder, at: number) => {
    const value = valueOf(placeholder, name)
    const quotingHere = quoting[at] ?? 'none'
    if (quotingHere === 'escaped') return placeholder
    // Inserted literally, the name would become part of the variable name in `$prefix{}`, or a file descriptor in
    // `{}>out`.
    const wouldMerge = /\$\w+$/.test(line.slice(0, at)) || /[<>]/.test(line.charAt(at + placeholder.length))
    if ((SHELL_SAFE.test(value) && !wouldMerge) || quotingHere === 'verbatim') return value
    if (!values.includes(value)) values.push(value)
    return EXPANSION[quotingHere](`swarm_piece_${values.indexOf(value)}`)
  })
  return values.map((value, at) => `swarm_piece_${at}=${singleQuoted(value)}; `).join('') + filled
}

function valueOf(placeholder: string, name: string): string {
  return PLACEHOLDER_TRANSFORMS[placeholder]?.(name) ?? placeholder
}

/** Warns about placeholders that may not do what the user intended. */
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
      `${unsupported} is not replaced: the placeholders are ${Object.keys(PLACEHOLDER_TRANSFORMS).join(' ')}, and $SWARM_PIECE holds the piece number`
    )
  return warnings
}
