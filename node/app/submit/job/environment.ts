/** Reads the program's variables from `--env K=V`, `--env K` and `--env-file`. No message ever shows a value. */
import { ownValue } from '../../../../protocol/own-value.ts'
import { parseEnvFile } from '../../../core/disk/env-file.ts'
import { UsageError } from '../../command/errors.ts'
import { readGivenText } from '../../command/given-file.ts'

const ACCEPTED = 'use letters, digits and _, and do not start with a digit'

/**
 * Reads the files in their order, then the single variables. Later values replace earlier ones.
 * @param own this process's environment, for names without a value
 * @param fileFlag the label in errors of the flag or field that named the files
 * @throws UsageError for an invalid name, a variable that is not set, and a file that cannot be read; EnvFileError; TextFileError
 */
export function readEnvironment(
  pairs: readonly string[],
  files: readonly string[],
  own: NodeJS.ProcessEnv,
  fileFlag = '--env-file'
): Record<string, string> {
  const env: Record<string, string> = {}
  for (const file of files) Object.assign(env, readEnvFile(file, fileFlag, own))
  for (const pair of pairs) {
    const at = pair.indexOf('=')
    const name = checkName('--env', at < 0 ? pair : pair.slice(0, at))
    const value = at < 0 ? ownValue(own, name) : pair.slice(at + 1)
    if (value === undefined)
      throw new UsageError(
        `--env ${name}: this environment variable is not set`,
        `set it, or give its value: --env ${name}=…`
      )
    env[name] = value
  }
  return env
}

function readEnvFile(file: string, flag: string, own: NodeJS.ProcessEnv): Record<string, string> {
  const label = `${flag} ${file}`
  const env: Record<string, string> = {}
  for (const { line, name, value = ownValue(own, name) } of parseEnvFile(readGivenText(file, label), label)) {
    if (value === undefined)
      throw new UsageError(
        `${label}, line ${line}: expected K=V or the name of an environment variable that is set`,
        'write K=V, or set it'
      )
    // Without quotes, the second line of a key or certificate looks like a name.
    if (!isName(name))
      throw new UsageError(
        `${label}, line ${line}: invalid variable name before =; ${ACCEPTED}`,
        'if this line belongs to the value above, quote the whole value'
      )
    env[name] = value
  }
  return env
}

function checkName(flag: string, name: string): string {
  if (isName(name)) return name
  throw new UsageError(`${flag}: '${name}' is not a valid variable name; ${ACCEPTED}`)
}

function isName(name: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) && name !== '__proto__'
}
