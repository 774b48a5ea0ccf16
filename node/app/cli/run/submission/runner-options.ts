/** Turns the options of `uv run` that choose packages into the flags of a job. */
import type { FieldFlags } from '../../../../jobs/fields/parts.ts'

const OPTION = /^--(with|extra|group|python)(?:=(.*))?$/s

/** With internet access, uv gets its options itself. */
export function liftUvOptions<F extends FieldFlags>(given: F, typed: string[]): { flags: F; typed: string[] } {
  const [tool, verb, ...rest] = typed
  if (tool !== 'uv' || verb !== 'run' || given.egress === 'internet' || given.image !== undefined)
    return { flags: given, typed }
  const flags = { ...given }
  const others: string[] = []
  while (/^--./.test(rest[0] ?? '')) {
    const word = rest.shift() ?? ''
    const [, name, inline] = OPTION.exec(word) ?? []
    if (name === 'python') flags.python = inline ?? rest.shift() ?? ''
    else if (name === 'with' || name === 'extra' || name === 'group')
      flags[name] = [flags[name] ?? [], inline ?? rest.shift() ?? ''].flat()
    else others.push(word)
  }
  return { flags, typed: [tool, verb, ...others, ...rest] }
}
