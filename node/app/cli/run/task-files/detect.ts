/** Recognizes the task files of other tools by their content. */
import { readFileSync, statSync } from 'node:fs'
import { isYamlFile } from '../after-file.ts'

export type Tool = 'SkyPilot' | 'dstack' | 'Slurm'

const MAX_BYTES = 1 << 20

/** Undefined for everything else, such as job files and programs. */
export function toolOf(file: string): Tool | undefined {
  const text = peek(file)
  if (!isYamlFile(file)) {
    const isNamed = /\.(slurm|sbatch|slrm)$/.test(file) && text !== ''
    return isNamed || /^#SBATCH\s/m.test(text) ? 'Slurm' : undefined
  }
  const has = (keys: string): boolean => new RegExp(`^\\uFEFF?["']?(${keys})["']?\\s*:`, 'm').test(text)
  if (has('command|steps')) return undefined
  if (has('type')) return 'dstack'
  return has('run|resources|num_nodes|file_mounts') ? 'SkyPilot' : undefined
}

/**
 * The task file that the arguments of `swarm run` name, with the arguments from that file on.
 * @param isAfterDashes whether `--` precedes them
 */
export function taskOf(
  words: string[],
  isAfterDashes: boolean,
  converts = false
): { tool: Tool; args: string[] } | undefined {
  const [first = '', second = ''] = words
  if (first === 'sbatch' && peek(second) !== '') return { tool: 'Slurm', args: words.slice(1) }
  const tool = toolOf(first)
  if (tool === undefined) return undefined
  // What a shell would execute is a program whatever its comments say, as it was in 0.3.0.
  const isProgram = isAfterDashes || (first.includes('/') && (statSync(first).mode & 0o111) !== 0)
  return tool === 'Slurm' && isProgram && !converts ? undefined : { tool, args: words }
}

/** A pipe can be read only once, and the next reader reports a file that cannot be read. */
function peek(file: string): string {
  try {
    const stats = statSync(file)
    return stats.isFile() && stats.size <= MAX_BYTES ? readFileSync(file, 'utf8') : ''
  } catch {
    return ''
  }
}
