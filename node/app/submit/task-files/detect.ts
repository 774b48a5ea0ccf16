/** Recognizes pipeline files and the task files of other tools by their content. */
import { existsSync, statSync } from 'node:fs'
import { isMap, parseAllDocuments, type YAMLMap } from 'yaml'
import { peekText } from '../../../core/disk/text-file.ts'
import { pastedLines } from '../../../core/text/pasted.ts'
import { UsageError } from '../../command/errors.ts'
import { readGivenText } from '../../command/given-file.ts'
import { plain, shellWord } from '../../format/text.ts'
import { isYamlFile } from '../after-file.ts'

export type Tool = 'SkyPilot' | 'dstack' | 'Slurm'

const MAX_BYTES = 1 << 20
const SWARM_FILE_KEYS = ['command', 'steps']

/** Returns the tool that a task file is written for. Undefined for other files, such as job files and programs. */
export function toolOf(file: string): Tool | undefined {
  const text = peek(file)
  if (!isYamlFile(file)) {
    const hasSlurmExtension = /\.(slurm|sbatch|slrm)$/.test(file) && text !== ''
    return hasSlurmExtension || /^#SBATCH\s/m.test(text) ? 'Slurm' : undefined
  }
  if (hasKey(text, SWARM_FILE_KEYS)) return undefined
  if (hasKey(text, ['type'])) return 'dstack'
  return hasKey(text, ['run', 'resources', 'num_nodes', 'file_mounts']) ? 'SkyPilot' : undefined
}

/**
 * Detects a task file in the arguments of `swarm run`. Returns its tool, and the arguments starting at that file.
 * @param isAfterDashes whether `--` precedes the arguments
 */
export function taskOf(
  words: string[],
  isAfterDashes: boolean,
  isConvertOnly = false
): { tool: Tool; args: string[] } | undefined {
  const [first = '', second = ''] = words
  if (first === 'sbatch' && peek(second) !== '') return { tool: 'Slurm', args: words.slice(1) }
  const tool = toolOf(first)
  if (tool === undefined) return undefined
  // A script that a shell would execute runs as a plain program, even with `#SBATCH` lines.
  const isProgram = isAfterDashes || (first.includes('/') && (statSync(first).mode & 0o111) !== 0)
  return tool === 'Slurm' && isProgram && !isConvertOnly ? undefined : { tool, args: words }
}

/** The error for `--convert` with anything but a task file. */
export function notConvertible(file: string): UsageError {
  const name = shellWord(plain(file))
  const hint = '--convert needs the file of a SkyPilot task, a dstack task or a Slurm batch script'
  if (file === '') return new UsageError(hint, 'name one: swarm run --convert task.yaml')
  if (!existsSync(file)) return new UsageError(`${name} does not exist`, hint)
  const stats = statSync(file)
  if (!stats.isFile() || stats.size > MAX_BYTES)
    return new UsageError(`${name} is not a regular file of at most 1 MiB`, hint)
  const text = readGivenText(file)
  if (text.trim() === '') return new UsageError(`${name} is empty`, hint)
  if (!isYamlFile(file)) return new UsageError(`${name} has no #SBATCH line, and does not end in .yaml or .yml`, hint)
  if (hasKey(text, SWARM_FILE_KEYS))
    return new UsageError(`${name} is already a Swarm job file`, `run it as it is: swarm run ${name}`)
  return new UsageError(`${name} has neither SkyPilot's run field nor dstack's type field`, hint)
}

/** Whether a file is a pipeline rather than a single job. A pipe counts as a job. */
export function hasSteps(file: string): boolean {
  return hasKey(peek(file), ['steps'])
}

/** Looks at the top level of each document. The parser gets past mistakes, which the next reader reports. */
function hasKey(text: string, keys: readonly string[]): boolean {
  const documents = parseAllDocuments(pastedLines(text))
  return documents.some(({ contents }) => isMap(contents) && keys.some((key) => (contents as YAMLMap).has(key)))
}

/**
 * Returns a file's text, or '' if it is too large or a pipe, which can be read only once. Read errors are left for the
 * next reader to report.
 */
function peek(file: string): string {
  try {
    const stats = statSync(file)
    return stats.isFile() && stats.size <= MAX_BYTES ? peekText(file) : ''
  } catch {
    return ''
  }
}
