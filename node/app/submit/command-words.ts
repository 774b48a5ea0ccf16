/** Splits a job file's `command:` into words. No shell runs it, so text that only a shell understands is refused. */
import { UsageError } from '../command/errors.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'

const QUOTED = /'([^']*)'|"([^"]*)"/g
/** Characters that a shell would interpret outside of quotes. */
const SHELL = /\|\|?|&&|[;<>`\n]|\$(\w+|[{(])/

/**
 * Splits at spaces, except within quotes. Nothing is expanded.
 * @param at file, line and field, for messages
 * @throws UsageError for an open quote, for shell syntax, and for an empty command
 */
export function commandWords(command: JobFile['command'], at: string): string[] {
  if (command === undefined) return []
  if (typeof command !== 'string') return command.map(String)
  const text = command.trim()
  if (text === '') throw new UsageError(`${at}: the command is empty; specify a program, such as python train.py`)
  const bare = text.replaceAll(QUOTED, '')
  if (/['"]/.test(bare))
    throw new UsageError(`${at}: unclosed quote; close it, or write the command as a list of arguments`)
  refuseShell(bare, at)
  const found = text.match(/(?:[^\s'"]+|'[^']*'|"[^"]*")+/g) ?? []
  return found.map((word) => word.replaceAll(QUOTED, (_, one?: string, two?: string) => one ?? two ?? ''))
}

function refuseShell(bare: string, at: string): void {
  const [sign] = SHELL.exec(bare) ?? []
  if (sign === undefined) return
  const what = sign === '\n' ? 'a line break' : sign
  throw new UsageError(
    `${at}: ${what} needs a shell, but the command does not run in one; use bash -c "…" or a script`,
    'quote it to pass it to the program unchanged'
  )
}
