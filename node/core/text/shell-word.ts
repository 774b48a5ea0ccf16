import { singleQuoted } from '../../machine/privileged/host/shell-quote.ts'

/** Quotes a word for a shell if it needs quotes. */
export function shellWord(word: string): string {
  return /^[\p{L}\p{M}\p{N}_./:=,@%+-]+$/u.test(word) ? word : singleQuoted(word)
}
