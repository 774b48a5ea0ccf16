/**
 * Warns about uploaded files that hold the project's absolute path. Where the job is not given this path, a program
 * that creates it can succeed, but what it writes there is no result.
 */
import { someNames } from '../../../core/text/some-names.ts'
import { shownName } from '../byte-names.ts'

/** Logs and notebook outputs are full of paths that no program follows. */
const CODE_OR_SETTINGS = /\.(py|sh|slurm|sbatch|r|jl|ya?ml|json|toml|cfg|ini|conf|gin)$/i
const HIDDEN_FOLDER = /(^|\/)\.[^/]*\//
const MAX_NAMES = 3

/** @param text the content of the file `path` in `dir`, read as Latin-1 */
export function hasLocalPath(dir: string, path: string, text: string): boolean {
  if (dir === '/work' || !CODE_OR_SETTINGS.test(path) || HIDDEN_FOLDER.test(path)) return false
  const parts = text.split(Buffer.from(dir).toString('latin1'))
  return parts.slice(1).some((after, at) => !/[\w.~})-]/.test((parts[at] ?? '').slice(-1)) && !/^[\w.-]/.test(after))
}

export function localPathWarnings(dir: string, paths: readonly string[]): string[] {
  if (paths.length === 0) return []
  const names = someNames(
    paths.map((path) => shownName(path)),
    MAX_NAMES
  )
  return [
    `${openingOf(dir)}${names}; on a provider that does not give the job this path, what it writes there is not downloaded: use a relative path or \`swarm run --in-place\`, or add files of earlier runs to .swarmignore`
  ]
}

/** The warning about `dir` among those of an upload. */
export function findLocalPathWarning(dir: string, warnings: readonly string[]): string | undefined {
  return warnings.find((warning) => warning.startsWith(openingOf(dir)))
}

function openingOf(dir: string): string {
  return `the local path ${shownName(dir)} is in `
}
