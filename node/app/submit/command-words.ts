/** Splits a job file's `command:` into words. No shell runs it, so text that only a shell understands is refused. */
import { QUOTED, shellWords } from '../../core/words.ts'
import { UsageError } from '../command/errors.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'

/** Characters that a shell would interpret outside of quotes. */
const SHELL_SYNTAX = /\|\|?|&&|[;<>`\n]|\$(\w+|[{(])/

/**
 * Splits as a shell does, but expands nothing.
 * @param location file, line and field, for messages
 * @throws UsageError for an open quote, for shell syntax, and for an empty command
 */
export function commandWords(command: JobFile['command'], location: string): string[] {
  if (command === undefined) return []
  if (typeof command !== 'string') return command.map(String)
  const text = command.trim()
  if (text === '') throw new UsageError(`${location}: the command is empty; specify a program, such as python train.py`)
  const words = shellWords(text)
  if (words === undefined)
    throw new UsageError(
      `${location}: unclosed quote, or a backslash at the end; correct it, or write the command as a list of arguments`
    )
  refuseShell(text.replaceAll(QUOTED, ' '), location)
  return words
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
