/** Splits a job file's `command:` into words. No shell runs it, so text that only a shell understands is refused. */
import { UsageError } from '../command/errors.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'

const QUOTED = /'([^']*)'|"([^"]*)"/g
/** Characters that a shell would interpret outside of quotes. */
const SHELL_SYNTAX = /\|\|?|&&|[;<>`\n]|\$(\w+|[{(])/

/**
 * Splits at spaces, except within quotes. Nothing is expanded.
 * @param location file, line and field, for messages
 * @throws UsageError for an open quote, for shell syntax, and for an empty command
 */
export function commandWords(command: JobFile['command'], location: string): string[] {
  if (command === undefined) return []
  if (typeof command !== 'string') return command.map(String)
  const text = command.trim()
  if (text === '') throw new UsageError(`${location}: the command is empty; specify a program, such as python train.py`)
  const unquotedText = text.replaceAll(QUOTED, '')
  if (/['"]/.test(unquotedText))
    throw new UsageError(`${location}: unclosed quote; close it, or write the command as a list of arguments`)
  refuseShell(unquotedText, location)
  const words = text.match(/(?:[^\s'"]+|'[^']*'|"[^"]*")+/g) ?? []
  return words.map((word) =>
    word.replaceAll(QUOTED, (_, singleQuoted?: string, doubleQuoted?: string) => singleQuoted ?? doubleQuoted ?? '')
  )
}

function refuseShell(unquotedText: string, location: string): void {
  const [operator] = SHELL_SYNTAX.exec(unquotedText) ?? []
  if (operator === undefined) return
  const description = operator === '\n' ? 'a line break' : operator
  throw new UsageError(
    `${location}: ${description} needs a shell, but the command does not run in one; use bash -c "…" or a script`,
    'quote it to pass it to the program unchanged'
  )
}
