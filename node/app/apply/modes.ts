/** Turns the mode that a file has in a job into the one that the local run would have given it. */

/** Jobs run with the umask 022. A mode that is stricter than that was the program's choice. */
export function beforeUmask(mode: number): number {
  return (mode & 0o755) | ((mode & 0o644) === 0o644 ? 0o022 : 0)
}
