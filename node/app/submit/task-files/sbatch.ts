/** Reads the `#SBATCH` lines of a batch script. */
import { decodeText } from '../../../core/disk/text-file.ts'
import { QUOTED, shellWords } from '../../../core/words.ts'
import { readGivenBytes } from '../../command/given-file.ts'
import { type Conversion, splitWords } from './conversion.ts'

export const LONG_NAMES: Record<string, string> = {
  A: 'account',
  a: 'array',
  b: 'begin',
  C: 'constraint',
  c: 'cpus-per-task',
  D: 'chdir',
  d: 'dependency',
  e: 'error',
  G: 'gpus',
  H: 'hold',
  i: 'input',
  J: 'job-name',
  k: 'no-kill',
  L: 'licenses',
  M: 'clusters',
  m: 'distribution',
  N: 'nodes',
  n: 'ntasks',
  O: 'overcommit',
  o: 'output',
  p: 'partition',
  Q: 'quiet',
  q: 'qos',
  s: 'oversubscribe',
  t: 'time',
  v: 'verbose',
  W: 'wait',
  w: 'nodelist',
  x: 'exclude',
  'tasks-per-node': 'ntasks-per-node'
}

export interface BatchScript {
  text: string
  /** Option values, keyed by long name. An option without a value maps to ''. */
  options: Record<string, string>
  /** Returns the file and line of an option, for error messages. */
  at: (option: string) => string
}

/** Like sbatch, stops at the first command, and uses the last value of a repeated option. */
export function readBatchScript(task: Conversion): BatchScript {
  const { file } = task
  const bytes = readGivenBytes(file)
  const text = decodeText(bytes, file)
  if (!text.startsWith('#!')) task.refuse(`${file}:1`, 'a batch script starts with its interpreter; add #!/bin/bash')
  // Providers run the file's bytes, not the decoded text.
  else if (bytes.indexOf('#!') !== 0)
    task.refuse(file, 'it starts with a byte-order mark, which a shell cannot run; convert it with dos2unix')
  if (text.includes('\r\n')) task.refuse(file, 'it has Windows line endings; convert it with dos2unix')
  const options = new Map<string, string>()
  const locations = new Map<string, string>()
  let isHeader = true
  for (const [index, line] of text.split('\n').entries()) {
    const location = `${file}:${index + 1}`
    isHeader &&= /^\s*(#|$)/.test(line)
    if (!/^#SBATCH\s/.test(line)) continue
    if (!isHeader) {
      task.notes.push(`${location}: #SBATCH after the first command is ignored, as in Slurm`)
      continue
    }
    const words = shellWords(withoutComment(line.slice('#SBATCH'.length)))
    if (words === undefined) {
      task.refuse(location, 'it has an unclosed quote, or a backslash at the end; correct it')
      continue
    }
    for (let word = words.shift(); word !== undefined; word = words.shift()) {
      const [, optionName, inlineValue] = /^--([a-z-]+)(?:=(.*))?$/.exec(word) ?? /^-(\w)(.+)?$/.exec(word) ?? []
      if (optionName === undefined) {
        task.refuse(location, `'${word}' is not supported; write options like --nodes=2`)
        continue
      }
      const name = Object.hasOwn(LONG_NAMES, optionName) ? (LONG_NAMES[optionName] as string) : optionName
      options.set(name, inlineValue ?? (words[0]?.startsWith('-') === false ? words.shift() : '') ?? '')
      locations.set(name, `${location}: --${name}`)
    }
  }
  return { text, options: Object.fromEntries(options), at: (option) => locations.get(option) ?? file }
}

/** A `#` outside of quotes starts a comment, even within a word. */
function withoutComment(line: string): string {
  const start = line.replaceAll(QUOTED, (quoted) => ' '.repeat(quoted.length)).indexOf('#')
  return start === -1 ? line : line.slice(0, start)
}

/** Reads `M`, `M:S`, `H:M:S`, `D-H`, `D-H:M` and `D-H:M:S`. Slurm rounds up to minutes. NaN for other text. */
export function limitMinutes(text: string): number {
  const [, days, clock] = /^(?:(\d+)-)?(\d+(?::\d+){0,2})$/.exec(text) ?? []
  if (clock === undefined) return Number.NaN
  const parts = clock.split(':').map(Number)
  const [hours = 0, minutes = 0, seconds = 0] = days === undefined && parts.length < 3 ? [0, ...parts] : parts
  return (Number(days ?? 0) * 24 + hours) * 60 + minutes + Math.ceil(seconds / 60)
}

/** Ordered by Linux signal number. macOS numbers them differently. */
const SIGNALS =
  splitWords(`HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP
  TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS`)

/** Reads `[{R|B}:]SIGNAL[@SECONDS]` into `[B:]NUMBER@SECONDS`. `R` concerns only reservations. Undefined for other text. */
export function warningSignal(text: string): string | undefined {
  const [, flags = '', name = '', seconds = 60] =
    /^(?:([RB]{1,2}):)?(?:SIG)?(\w+)(?:@(\d+))?$/.exec(text.toUpperCase()) ?? []
  const number = /^\d+$/.test(name) ? Number(name) : SIGNALS.indexOf(name) + 1
  if (number < 1 || number > 64 || Number(seconds) > 65_535) return undefined
  return `${flags.includes('B') ? 'B:' : ''}${number}@${seconds}`
}

/** Slurm's own limit. */
const MAX_INDEX = 4_000_000

/** Reads `0-15:4,20` into ascending indexes. Undefined for other text. */
export function arrayIndexes(text: string): number[] | undefined {
  const indexes = new Set<number>()
  for (const part of text.split(',')) {
    const [, first, last = first, step = 1] = /^(\d+)(?:-(\d+)(?::([1-9]\d*))?)?$/.exec(part) ?? []
    if (!(Number(first) <= Number(last) && Number(last) <= MAX_INDEX)) return undefined
    for (let index = Number(first); index <= Number(last); index += Number(step)) indexes.add(index)
  }
  return [...indexes].sort((a, b) => a - b)
}
