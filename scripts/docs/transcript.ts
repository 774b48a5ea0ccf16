/**
 * Parses a page's `console` blocks into commands and their expected output, and compares that with the actual output.
 */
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

/** The files that a reader of the page creates and the commands that they run, in order. */
export function stepsOf(markdown: string): Array<ShownCommand | ShownFile> {
  return codeBlocks(markdown).flatMap<ShownCommand | ShownFile>(({ language, text, file }) => {
    if (file !== undefined) return { file, text }
    return language === 'console' ? shownCommands(text) : []
  })
}

/** A question ends with its default, as in `[y/N]` or `? [2]`. What the reader types follows. */
const QUESTION = /^(.*(?:\[y\/N\]|\[Y\/n\]|\? \[\w+\])) ?(.*)$/gm

/** The questions in a command's output, each with its answer. */
export function questionsIn(output: string): Array<[question: string, answer: string]> {
  return Array.from(output.matchAll(QUESTION), ([, question = '', answer = '']) => [question, answer])
}

/** Patterns for output that differs between runs, with their replacements. */
const NORMALIZATIONS: Array<[RegExp, string]> = [
  [/\b[a-z]-[0-9a-f]{16}\b/g, 'ID'],
  [/\b\d{8}-\d{6}(-\d+)?\b|\b\d{4}-\d\d-\d\d\b|\b\d\d:\d\d(:\d\d)?\b/g, 'DATE'],
  [/\b(\d+ min( \d+ s)?|[\d.]+ m?s)\b/g, 'TIME'],
  [/(?<=127\.0\.0\.1:|localhost:)\d{5}\b/g, 'PORT'],
  [/[ \t]+/g, ' ']
]

/**
 * Returns the expected lines that are missing from the output, or out of order. `…` matches any text.
 * @param interchangeable the names of interchangeable providers
 */
export function missingLines(expected: string, output: string, interchangeable: readonly string[] = []): string[] {
  const normalize = (line: string): string => {
    const anonymized = interchangeable.reduce(
      (text, name) => text.replaceAll(new RegExp(`\\b${name}\\b`, 'g'), 'PROVIDER'),
      line
    )
    return NORMALIZATIONS.reduce(
      (text, [pattern, replacement]) => text.replaceAll(pattern, replacement),
      anonymized
    ).trim()
  }
  const lines = output.split('\n').map(normalize)
  return expected.split('\n').filter((line) => {
    if (/^\s*…?$/.test(line)) return false
    const pattern = new RegExp(
      `^${normalize(line)
        .split('…')
        .map((part) => RegExp.escape(part))
        .join('.*')}$`
    )
    const at = lines.findIndex((printed) => pattern.test(printed))
    lines.splice(0, at + 1)
    return at === -1
  })
}
