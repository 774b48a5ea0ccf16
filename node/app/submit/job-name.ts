/** The name that a job gets without `--name`. */
import { basename, extname } from 'node:path'
import { JOB_FIELDS } from '../../jobs/fields/table.ts'
import { shellLineAt } from '../../workloads/maps/inputs/shell-line.ts'

const SCRIPT = /^[^-\s]\S*\.(py|sh|ipynb|js|R|jl)$/
/** Commands of a shell line that only prepare for the program. */
const PREPARATION = /^(cd|export|set|source|\.)$/
/** Words that can stand before a program in a shell line. */
const PREFIX = /^(\w+=.*|exec|env|time|while|until|if|!)$/

/** The first script or Python module in a command, or else its program: `train` for `torchrun train.py`, `sleep` for `sleep 600`. */
export function programName(command: readonly string[]): string {
  const line = command[shellLineAt(command)]
  const commands = line === undefined ? [command] : commandsIn(line)
  const [script] = commands.flatMap((words) => scriptIn(words) ?? [])
  return asJobName(script ?? basename(commands[0]?.[0] ?? command[0] ?? ''))
}

export function asJobName(word: string): string {
  const name = word
    .normalize()
    .replaceAll(/[^\p{L}\p{M}\p{N}._-]+/gu, '-')
    .replace(/^[^\p{L}\p{N}]+/u, '')
  return JOB_FIELDS.name.kind.read?.(name.slice(0, 32)) ?? 'job'
}

function scriptIn(words: readonly string[]): string | undefined {
  const isModule = (at: number): boolean =>
    words[at - 1] === '-m' && /^(python|torchrun)/.test(basename(words[0] ?? ''))
  const at = words.findIndex((word, place) => isModule(place) || SCRIPT.test(word))
  const word = words[at]
  return word === undefined || isModule(at) ? word : basename(word, extname(word))
}

/** Ignores quoting, which is enough for a name. */
function commandsIn(line: string): string[][] {
  return line
    .split(/[;&|()\n]+/)
    .map((part) => part.replaceAll(/["']/g, '').trim().split(/\s+/))
    .map((words) => words.slice(words.findIndex((word) => !PREFIX.test(word))))
    .filter(([program = '']) => program !== '' && !PREPARATION.test(program) && !PREFIX.test(program))
}
