/**
 * Recognizes "plain" commands: the few that clearly need none of a project's packages. When in doubt, a command is not
 * plain.
 */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { ProgramNeeds } from './imports.ts'

const TOOLS = new Set(
  'cat date df du echo false free grep head hostname id ls lscpu nproc nvidia-smi printenv ps pwd sleep tail true uname wc whoami'.split(
    ' '
  )
)

/**
 * Modules that neither load code dynamically nor start programs, except through the functions that set
 * `ProgramNeeds.isDynamic`.
 */
const SAFE_MODULES = new Set(
  `__future__ argparse base64 collections contextlib csv dataclasses datetime enum functools glob hashlib io itertools json
math os pathlib platform random re signal socket statistics string struct sys tempfile textwrap threading time typing uuid
numpy ray swarm`.split(/\s+/)
)

/** Whether the command runs only standard tools such as `nvidia-smi`, and so no Python at all. */
export function runsOnlyTools([program = '', first = '', second = '']: readonly string[]): boolean {
  if (!/^(ba)?sh$/.test(program) || first !== '-c') return TOOLS.has(program)
  return !/[`(]/.test(second) && second.split(/[\n;&|]+/).every((part) => TOOLS.has(/\S+/.exec(part)?.[0] ?? 'true'))
}

/** The caller still has to compare the versions of NumPy and Ray. */
export function isPlainCommand(dir: string, command: readonly string[], needs: ProgramNeeds): boolean {
  const words = command.filter((word) => word !== '-u')
  const [program = '', first = ''] = words
  if (!/^python[\d.]*$/.test(program)) return runsOnlyTools(words)
  const isScannable = first === '-c' || (first.endsWith('.py') && existsSync(resolve(dir, first)))
  return (
    isScannable &&
    !needs.isDynamic &&
    needs.modules.size === 0 &&
    [...needs.outside].every((module) => SAFE_MODULES.has(module))
  )
}
