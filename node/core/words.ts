/** Splits a command line into words, with a shell's quotes and backslashes. Nothing is expanded. */
import { split } from 'shlex'

/** Matches an escaped character or a quoted string, in which no character has a special meaning. */
export const QUOTED = /\\[^]|\$'(?:\\[^]|[^'\\])*'|'[^']*'|"(?:\\[^]|[^"\\])*"/g

/** Undefined if a quote is not closed, or if the text ends in a backslash. */
export function shellWords(text: string): string[] | undefined {
  try {
    return split(text)
  } catch {
    return undefined
  }
}
