/** Compares versions with the ranges that requirements name. */

/** Whether a version meets all clauses of a specifier such as `>=3.11,<3.13`. Only its numbers count. */
export function satisfies(version: string, specifier: string): boolean {
  return specifier.split(',').every((clause) => {
    const [, operator = '', text = ''] = /^\s*(===|==|~=|!=|<=|>=|<|>)\s*v?(\S+)\s*$/.exec(clause) ?? []
    if (operator === '') return true
    const isPrefix = text.endsWith('.*')
    const [have, asked] = [numbers(version), numbers(text.replace('.*', ''))]
    const isSame = order(isPrefix ? have.slice(0, asked.length) : have, asked) === 0
    if (operator === '==' || operator === '===') return isSame
    if (operator === '!=') return !isSame
    if (operator === '~=')
      return order(have, asked) >= 0 && order(have.slice(0, asked.length - 1), asked.slice(0, -1)) === 0
    const difference = order(have, asked)
    return (operator.endsWith('=') && difference === 0) || (operator.startsWith('<') ? difference < 0 : difference > 0)
  })
}

function numbers(version: string): number[] {
  return (/^\d+(\.\d+)*/.exec(version)?.[0] ?? '0').split('.').map(Number)
}

function order(a: readonly number[], b: readonly number[]): number {
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0)
    if (difference !== 0) return difference
  }
  return 0
}

/** `>=2,<3` for `torch[x] >=2,<3 ; marker`. */
export function rangeIn(line: string): string {
  return line.replace(/(;|\s--).*$/, '').replaceAll(/^[\w.-]+\s*(\[[^\]]*\])?|[\s()]/g, '')
}
