type Table = Readonly<Record<string, Readonly<Record<string, string>>>>

/** All states to which a table of transitions leads from `start`, including `start`, sorted. */
export function reachable(table: Table, start: string): string[] {
  const reached = new Set([start])
  for (const state of reached) for (const next of Object.values(table[state] ?? {})) reached.add(next)
  return [...reached].sort()
}
