/** Warnings for commands that would quietly do something else in a job than on this machine. */
import { fstatSync } from 'node:fs'
import { basename } from 'node:path'

/** Tools that compare modification times to decide what is out of date, each with its option to build everything. */
const BUILD_ALL = new Map([
  ['make', { option: '-B', given: /^(-[a-zA-Z]*B|--always-make$)/ }],
  ['snakemake', { option: '--forceall', given: /^(-F|--forceall)$/ }]
])

/** An archive has no modification times, so that its digest depends on its content alone. */
export function timesWarning(command: readonly string[]): string | undefined {
  const [first = '', option] = command
  const line = command.length === 1 ? first : /^(ba)?sh$/.test(first) && option === '-c' ? command[2] : undefined
  const commands = line?.split(/[;&|\n]/).map((part) => part.trim().split(/\s+/)) ?? [command]
  for (const [program = '', ...words] of commands) {
    const tool = basename(program)
    const all = BUILD_ALL.get(tool)
    if (all !== undefined && !words.some((word) => all.given.test(word)))
      return `modification times are not uploaded, so ${tool} may treat a stale target as up to date; use ${tool} ${all.option}, or list the targets in .swarmignore`
  }
  return undefined
}

/** Does not read the input, which may belong to a loop around the command. So a pipe counts even if it is empty. */
export function inputWarning(descriptor = 0): string | undefined {
  const input = fstatSync(descriptor)
  if (!input.isFIFO() && !(input.isFile() && input.size > 0)) return undefined
  return "standard input is not passed to the program; to redirect a file from the working directory, use a shell command: -- 'python main.py < input.txt'"
}
