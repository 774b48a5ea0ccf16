/** Formats a truncated list, such as `a, b and 3 more`. */
export function someNames(names: readonly string[], maxShown: number): string {
  const shown = names.slice(0, maxShown).join(', ')
  return names.length > maxShown ? `${shown} and ${names.length - maxShown} more` : shown
}

/** Like `someNames`, with fewer names if the list would be too long. The first is always shown. */
export function fittingNames(names: readonly string[], maxShown: number, maxChars: number): string {
  let shown = maxShown
  while (shown > 1 && someNames(names, shown).length > maxChars) shown -= 1
  return someNames(names, shown)
}
