/** Converts a command's prefix, such as the options of `uv run`, into job flags. */
import type { FieldFlags } from '../../../jobs/fields/parts.ts'

const OPTION = /^--(with|extra|group|python)(?:=(.*))?$/s

/** With internet access, the options stay in the command for uv to handle. */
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

/** Reads `NAME=VALUE program` as a shell does. In an image, such words can be arguments of the ENTRYPOINT. */
export function liftVariables<F extends { image?: string | undefined; env?: string[] | undefined }>(
  flags: F,
  args: string[]
): { flags: F; args: string[] } {
  const program = args.findIndex((word) => !/^[A-Z_][A-Z\d_]*=/.test(word))
  if (program < 1 || flags.image !== undefined) return { flags, args }
  return { flags: { ...flags, env: [...(flags.env ?? []), ...args.slice(0, program)] }, args: args.slice(program) }
}
