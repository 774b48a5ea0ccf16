/** The table of exit codes, for every command, for `--json`, and for `swarm run --help-all`. */

/**
 * Swarm's own exit codes, chosen not to clash with those of the programs that it runs. Programs often exit with 1, so
 * Swarm avoids it. 2 is the shell convention for a usage error. Shells reserve 126 and above (not executable, not
 * found, killed by a signal).
 */
export const ExitCode = {
  ok: 0,
  usage: 2,
  internal: 120,
  noProvider: 121,
  notStarted: 122,
  lost: 123,
  stopped: 124,
  badResult: 125
} as const
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode]

const MEANINGS: Readonly<Record<keyof typeof ExitCode, string>> = {
  ok: 'success; for `run` and `job wait`: the program exited with 0',
  usage: 'unknown flag, invalid value or unknown name; nothing was started',
  internal: 'the node could not be started or reached, or an internal error',
  noProvider: 'no matching provider is available; nothing ran',
  notStarted: 'providers were found, but the program never started; not billed',
  lost: 'a provider, or Ray on it, was lost while the program was running',
  stopped: 'stopped by the user, by --max-time, or for lack of payment',
  badResult: 'the program succeeded, but its input or result is incomplete, wrong or not applied'
}

/** All of Swarm's own exit codes, in order, with their names in `--json`. */
export const EXIT_CODES = Object.entries(ExitCode).map(([key, code]) => ({
  code,
  name: key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
  meaning: MEANINGS[key as keyof typeof ExitCode]
}))

/** The name of an exit code in `--json`: `program` for one that is not Swarm's own. */
export function exitCodeName(code: number): string {
  return EXIT_CODES.find((row) => row.code === code)?.name ?? 'program'
}
