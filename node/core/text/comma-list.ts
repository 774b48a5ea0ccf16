/** Splits a comma-separated list, trims its items, and drops empty ones and duplicates. */
export function commaList(text: string): string[] {
  const words = text.split(',').map((word) => word.trim())
  return [...new Set(words)].filter((word) => word !== '')
}
