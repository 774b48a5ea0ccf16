/** The host's Python is mounted at its own path, which a folder of the sandbox can cover. */

/** What has to change if one of these would be covered. */
export function coveredProblem(paths: readonly string[]): string | undefined {
  const covered = paths.map((path) => /^\/(data|dev|ray|swarm|work)(?=\/)/.exec(path)?.[0]).find(Boolean)
  return (
    covered &&
    `a data directory and a Python outside ${covered}, which jobs use themselves: set --data-dir and SWARM_PYTHON`
  )
}
