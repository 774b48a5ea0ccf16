/** Derives a job's family, an ID for its program, so that its speed can be compared with earlier runs. */
import { hash } from 'node:crypto'
import type { Digest, PeerId } from '../../../../protocol/messages/messages.ts'

/** The digest is truncated to keep offers small. */
const FAMILY_ID_LENGTH = 16

/** Interpreters and launchers, which run another program. */
const LAUNCHERS = /^(?:python[\d.]*|bash|sh|zsh|node|perl|Rscript|uv|env|torchrun|accelerate|deepspeed)$/

export interface Program {
  command: readonly string[]
  /** Digest of the requirements file, or empty. */
  requirements: Digest
}

/**
 * Hashes the command up to its script or first option, with its requirements, so that runs with other options share a
 * family. Without requirements, `python main.py` could be any program, so the family is scoped to this requester.
 */
export function familyOf({ command, requirements }: Program, self: PeerId): string {
  const args = command.map((arg) => arg.replace(/^.*\//, ''))
  const optionIndex = args.findIndex((arg, index) => arg.startsWith('-') && !isModuleFlag(args, index))
  const scriptIndex = args.findIndex((arg) => /\.(py|sh)\b/.test(arg))
  // Options of Python or a launcher may precede the script. If only the launcher would remain, hash the whole command.
  const end = Math.max(optionIndex, scriptIndex + 1)
  const isOnlyLauncher = end < 2 && LAUNCHERS.test(args[0] ?? '')
  const program = optionIndex === -1 || isOnlyLauncher ? args : args.slice(0, end)
  const scope = requirements === '' ? self : requirements
  return hash('sha256', JSON.stringify([scope, ...program])).slice(0, FAMILY_ID_LENGTH)
}

/** `python -m package` names a program, too. */
function isModuleFlag(args: readonly string[], index: number): boolean {
  return args[index] === '-m' && index === 1
}
