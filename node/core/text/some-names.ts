/** Formats a truncated list, such as `a, b and 3 more`. */
export function someNames(names: readonly string[], maxShown: number): string {
  const shown = names.slice(0, maxShown).join(', ')
  return names.length > maxShown ? `${shown} and ${names.length - maxShown} more` : shown
}
