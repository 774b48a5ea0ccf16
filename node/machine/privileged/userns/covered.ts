/** The host's Python is mounted at its host path, which one of the sandbox's own folders can shadow. */

/** Returns the unmet requirement if one of these paths would be shadowed, or undefined. */
export function shadowedPathProblem(paths: readonly string[]): string | undefined {
  const shadowingFolder = paths.map((path) => /^\/(data|dev|ray|swarm|work)(?=\/)/.exec(path)?.[0]).find(Boolean)
  return (
    shadowingFolder &&
    `a data directory and a Python outside ${shadowingFolder}, which jobs use themselves: set --data-dir and SWARM_PYTHON`
  )
}
