/** Finds the shell line in a command, and the quotes that each of its characters stands in. */

/** `ansi` is `$'…'`, `escaped` follows a backslash, and `verbatim` is a here-document with a quoted delimiter. */
export type Quoting = 'none' | 'double' | 'single' | 'ansi' | 'escaped' | 'verbatim'

const SHELL = /(?:^|\/)(?:a|ba|da|k|z)?sh$/
const HERE_DOCUMENT = /^<<-?[ \t]*(['"\\]?)([\w.-]+)['"]?/

interface Context {
  quoting: Quoting
  end: string
}

/** What opens a context outside of single quotes, longest first. Those from `$'` on do so only outside of all quotes. */
const OPENERS: ReadonlyArray<[start: string, context: Context, isOnlyUnquoted: boolean]> = [
  ['$((', { quoting: 'double', end: '))' }, false],
  ['$(', { quoting: 'none', end: ')' }, false],
  ['`', { quoting: 'none', end: '`' }, false],
  ["$'", { quoting: 'ansi', end: "'" }, true],
  ["'", { quoting: 'single', end: "'" }, true],
  ['"', { quoting: 'double', end: '"' }, true],
  ['(', { quoting: 'none', end: ')' }, true]
]

/** The index of the line in `bash -c LINE`, `env A=1 sh -ec LINE` and the like, or -1. */
export function shellLineAt(command: readonly string[]): number {
  for (const [shell, program] of command.entries()) {
    if (!SHELL.test(program)) continue
    let hasLine = false
    for (let at = shell + 1; at < command.length; at++) {
      const word = command[at] ?? ''
      if (!/^[-+][-\w]*$/.test(word)) {
        if (hasLine) return at
        break
      }
      hasLine ||= /^-[a-zA-Z]*c/.test(word)
      // As in `-o pipefail`.
      if (/^[-+][a-zA-Z]*[oO]$/.test(word)) at++
    }
  }
  return -1
}

export function quoteForShell(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

/** One entry for each UTF-16 code unit of the line. */
export function quotingOf(line: string): Quoting[] {
  const found: Quoting[] = []
  const open: Context[] = []
  /** Here-documents that begin on the next line. */
  const announced: Context[] = []
  const take = (length: number, quoting: Quoting): void => {
    for (let left = length; left > 0; left--) found.push(quoting)
  }
  while (found.length < line.length) {
    const rest = line.slice(found.length)
    const { quoting = 'none', end } = open.at(-1) ?? {}
    const isUnquoted = quoting === 'none'
    const opener = OPENERS.find(
      ([start, , isOnlyUnquoted]) => rest.startsWith(start) && (isUnquoted || !isOnlyUnquoted)
    )
    const here = isUnquoted ? HERE_DOCUMENT.exec(rest) : null
    if (end !== undefined && rest.replace(/^\n\t+/, '\n').startsWith(end)) {
      open.pop()
      take(end.length, quoting)
    } else if (quoting === 'single' || quoting === 'verbatim') take(1, quoting)
    else if (rest.startsWith('\\')) take(2, 'escaped')
    else if (quoting === 'ansi') take(1, quoting)
    else if (opener !== undefined) {
      open.push(opener[1])
      take(opener[0].length, quoting)
    } else if (!isUnquoted) take(1, quoting)
    else if (rest.startsWith('<<<')) take(3, quoting)
    else if (here !== null) {
      announced.push({ quoting: here[1] === '' ? 'double' : 'verbatim', end: `\n${here[2]}\n` })
      take(here[0].length, quoting)
    } else if (rest.startsWith('#') && /^[\s;]?$/.test(line.charAt(found.length - 1)))
      take(rest.search(/\n|$/), 'escaped')
    else {
      if (rest.startsWith('\n')) open.push(...announced.splice(0).reverse())
      take(1, quoting)
    }
  }
  return found
}
