/** Derives a job's family, an ID for its program, so that its speed can be compared with earlier runs. */
import { hash } from 'node:crypto'
import type { Digest, PeerId } from '../../../../protocol/messages/messages.ts'

/** The digest is truncated to keep offers small. */
const DIGITS = 16

/** Programs that run another one. */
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
  const words = command.map((word) => word.replace(/^.*\//, ''))
  const option = words.findIndex((word, at) => word.startsWith('-') && !isModuleFlag(words, at))
  const script = words.findIndex((word) => /\.(py|sh)\b/.test(word))
  // Before the script there can be options of Python or of a launcher. If there is nothing else, all words count.
  const end = Math.max(option, script + 1)
  const isOnlyLauncher = end < 2 && LAUNCHERS.test(words[0] ?? '')
  const program = option === -1 || isOnlyLauncher ? words : words.slice(0, end)
  const owner = requirements === '' ? self : requirements
  return hash('sha256', JSON.stringify([owner, ...program])).slice(0, DIGITS)
}

/** `python -m package` names a program, too. */
function isModuleFlag(words: readonly string[], at: number): boolean {
  return words[at] === '-m' && at === 1
}
