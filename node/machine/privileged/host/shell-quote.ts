/** Quotes text as one word for a POSIX shell, bash or zsh. */
export function singleQuoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
