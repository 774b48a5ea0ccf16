/** Finds the shell script in a command such as `sh -c SCRIPT`, and the quoting context of each of its characters. */

/** `ansi` is `$'…'`, `escaped` follows a backslash, and `verbatim` is a here-document with a quoted delimiter. */
export type Quoting = 'none' | 'double' | 'single' | 'ansi' | 'escaped' | 'verbatim'

const SHELL = /(?:^|\/)(?:a|ba|da|k|z)?sh$/
const HERE_DOCUMENT = /^<<-?[ \t]*(['"\\]?)([\w.-]+)['"]?/

interface Context {
  quoting: Quoting
  end: string
}

/**
 * The tokens that open a quoting context outside single quotes, longest first. Those from `$'` on apply only outside
 * all quotes.
 */
const OPENERS: ReadonlyArray<[start: string, context: Context, isOnlyUnquoted: boolean]> = [
  ['$((', { quoting: 'double', end: '))' }, false],
  ['$(', { quoting: 'none', end: ')' }, false],
  ['`', { quoting: 'none', end: '`' }, false],
  ["$'", { quoting: 'ansi', end: "'" }, true],
  ["'", { quoting: 'single', end: "'" }, true],
  ['"', { quoting: 'double', end: '"' }, true],
  ['(', { quoting: 'none', end: ')' }, true]
]

/** The index of the script in `bash -c SCRIPT`, `env A=1 sh -ec SCRIPT` and similar commands, or -1. */
export function shellLineAt(command: readonly string[]): number {
  for (const [shellIndex, program] of command.entries()) {
    if (!SHELL.test(program)) continue
    let hasCommandFlag = false
    for (let index = shellIndex + 1; index < command.length; index++) {
      const word = command[index] ?? ''
      if (!/^[-+][-\w]*$/.test(word)) {
        if (hasCommandFlag) return index
        break
      }
      hasCommandFlag ||= /^-[a-zA-Z]*c/.test(word)
      // Skip the option's value, as in `-o pipefail`.
      if (/^[-+][a-zA-Z]*[oO]$/.test(word)) index++
    }
  }
  return -1
}

/** Returns the quoting context of each UTF-16 code unit of the script. */
export function quotingOf(line: string): Quoting[] {
  const quotings: Quoting[] = []
  const contextStack: Context[] = []
  /** Here-documents that begin on the next line. */
  const pendingHereDocs: Context[] = []
  const consume = (length: number, quoting: Quoting): void => {
    for (let left = length; left > 0; left--) quotings.push(quoting)
  }
  while (quotings.length < line.length) {
    const rest = line.slice(quotings.length)
    const { quoting = 'none', end } = contextStack.at(-1) ?? {}
    const isUnquoted = quoting === 'none'
    const opener = OPENERS.find(
      ([start, , isOnlyUnquoted]) => rest.startsWith(start) && (isUnquoted || !isOnlyUnquoted)
    )
    const hereDoc = isUnquoted ? HERE_DOCUMENT.exec(rest) : null
    if (end !== undefined && rest.replace(/^\n\t+/, '\n').startsWith(end)) {
      contextStack.pop()
      consume(end.length, quoting)
    } else if (quoting === 'single' || quoting === 'verbatim') consume(1, quoting)
    else if (rest.startsWith('\\')) consume(2, 'escaped')
    else if (quoting === 'ansi') consume(1, quoting)
    else if (opener !== undefined) {
      contextStack.push(opener[1])
      consume(opener[0].length, quoting)
    } else if (!isUnquoted) consume(1, quoting)
    else if (rest.startsWith('<<<')) consume(3, quoting)
    else if (hereDoc !== null) {
      pendingHereDocs.push({ quoting: hereDoc[1] === '' ? 'double' : 'verbatim', end: `\n${hereDoc[2]}\n` })
      consume(hereDoc[0].length, quoting)
    } else if (rest.startsWith('#') && /^[\s;]?$/.test(line.charAt(quotings.length - 1)))
      consume(rest.search(/\n|$/), 'escaped')
    else {
      if (rest.startsWith('\n')) contextStack.push(...pendingHereDocs.splice(0).reverse())
      consume(1, quoting)
    }
  }
  return quotings
}
