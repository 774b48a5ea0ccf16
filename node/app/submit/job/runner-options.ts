/** Converts a command's prefix, such as the options of `uv run`, into job flags. */
import type { FieldFlags } from '../../../jobs/fields/parts.ts'

const OPTION = /^--(with|extra|group|python)(?:=(.*))?$/s

/**
 * Moves `uv run` options into job flags. If the job has internet access, they stay in the command for uv to handle.
 * @param typed the command as the user typed it
 */
export function liftUvOptions<F extends FieldFlags>(originalFlags: F, typed: string[]): { flags: F; typed: string[] } {
  const [tool, verb, ...rest] = typed
  if (tool !== 'uv' || verb !== 'run' || originalFlags.egress === 'internet' || originalFlags.image !== undefined)
    return { flags: originalFlags, typed }
  const flags = { ...originalFlags }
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

/**
 * Moves leading `NAME=VALUE` arguments into `--env`, as a shell would treat them. Skipped for an image, where they can
 * be arguments of the ENTRYPOINT.
 */
export function liftVariables<F extends { image?: string | undefined; env?: string[] | undefined }>(
  flags: F,
  args: string[]
): { flags: F; args: string[] } {
  const programIndex = args.findIndex((word) => !/^[A-Z_][A-Z\d_]*=/.test(word))
  if (programIndex < 1 || flags.image !== undefined) return { flags, args }
  return {
    flags: { ...flags, env: [...(flags.env ?? []), ...args.slice(0, programIndex)] },
    args: args.slice(programIndex)
  }
}
