/** Pairwise coverage of a table. */

/** The pairs of values from two different columns that no row has, like `budget free`. */
export function missingPairs<Column extends string>(
  columns: Record<Column, readonly string[]>,
  rows: ReadonlyArray<Record<NoInfer<Column>, string>>
): string[] {
  const names = Object.keys(columns) as Column[]
  const missingIn = (first: Column, second: Column): string[] => {
    const covered = new Set(rows.map((row) => `${row[first]} ${row[second]}`))
    const all = columns[first].flatMap((one) => columns[second].map((other) => `${one} ${other}`))
    return all.filter((pair) => !covered.has(pair))
  }
  return names.flatMap((first, at) => names.slice(at + 1).flatMap((second) => missingIn(first, second)))
}
