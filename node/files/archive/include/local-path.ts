/**
 * Warns about uploaded files that hold the project's absolute path. Where the job is not given this path, a program
 * that creates it can succeed, but what it writes there is no result.
 */
import { someNames } from '../../../core/text/some-names.ts'
import { shownName } from '../byte-names.ts'

/** Logs and notebook outputs are full of paths that no program follows. */
const CODE_OR_SETTINGS = /\.(py|sh|slurm|sbatch|r|jl|ya?ml|json|toml|cfg|ini|conf|gin)$/i
const FOLDER_OF_TOOLS = /(^|\/)(\.[^/]*|node_modules|site-packages)\//
/** Larger files are data. */
const MAX_BYTES = 64 << 10
const MAX_NAMES = 3

/** @param content that of the file `path` in `dir` */
export function hasLocalPath(dir: string, path: string, content: Buffer): boolean {
  if (dir === '/work' || content.length > MAX_BYTES || !CODE_OR_SETTINGS.test(path) || FOLDER_OF_TOOLS.test(path))
    return false
  if (!content.includes(dir)) return false
  const parts = content.toString().split(dir)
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
