/** Reads the `console` blocks of a page as commands with their output, and compares that output with the real one. */
import { codeBlocks } from './markdown.ts'

export interface ShownCommand {
  /** The name before the prompt, as in `anna$ swarm status`. It is '' on the reader's own machine. */
  machine: string
  command: string
  /** From a comment such as `# exits with 121`. */
  exitCode: number
  output: string
}

export interface ShownFile {
  file: string
  text: string
}

const PROMPT = /^(?=[a-z\d-]*\$ )/m
const COMMAND = /^([a-z\d-]*)\$ ((?:.*\\\n)*.*)\n([^]*)$/

/** @throws Error if the block does not begin with a prompt */
export function shownCommands(block: string): ShownCommand[] {
  return block.split(PROMPT).map((part) => {
    const [, machine = '', command, output = ''] = COMMAND.exec(part) ?? []
    if (command === undefined) throw new Error(`a console block must begin with "$ ": ${block}`)
    return { machine, command, exitCode: Number(/# exits with (\d+)/.exec(command)?.[1] ?? 0), output }
  })
}

/** What a reader of the page saves and types, in order. */
export function stepsOf(markdown: string): Array<ShownCommand | ShownFile> {
  return codeBlocks(markdown).flatMap<ShownCommand | ShownFile>(({ language, text, file }) => {
    if (file !== undefined) return { file, text }
    return language === 'console' ? shownCommands(text) : []
  })
}

/** What differs from run to run. */
const VARYING: Array<[RegExp, string]> = [
  [/\b[a-z]-[0-9a-f]{16}\b/g, 'ID'],
  [/\b\d{8}-\d{6}(-\d+)?\b|\b\d{4}-\d\d-\d\d\b|\b\d\d:\d\d(:\d\d)?\b/g, 'DATE'],
  [/\b(\d+ min( \d+ s)?|[\d.]+ m?s)\b/g, 'TIME'],
  [/(?<=127\.0\.0\.1:|localhost:)\d{5}\b/g, 'PORT'],
  [/[ \t]+/g, ' ']
]

/**
 * The shown lines that the output lacks, or has in another order. `…` stands for any text.
 * @param alike names of providers that may swap roles
 */
export function missingLines(shown: string, output: string, alike: readonly string[] = []): string[] {
  const steady = (line: string): string => {
    const named = alike.reduce((text, name) => text.replaceAll(new RegExp(`\\b${name}\\b`, 'g'), 'PROVIDER'), line)
    return VARYING.reduce((text, [pattern, word]) => text.replaceAll(pattern, word), named).trim()
  }
  const lines = output.split('\n').map(steady)
  return shown.split('\n').filter((line) => {
    if (/^\s*…?$/.test(line)) return false
    const literal = steady(line).replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&')
    const pattern = new RegExp(`^${literal.replaceAll('…', '.*')}$`)
    const at = lines.findIndex((printed) => pattern.test(printed))
    lines.splice(0, at + 1)
    return at === -1
  })
}
