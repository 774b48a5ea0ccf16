/** Reads the program's variables from `--env K=V`, `--env K` and `--env-file`. No message ever shows a value. */
import { ownValue } from '../../../../protocol/own-value.ts'
import { parseEnvFile } from '../../../core/disk/env-file.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import type { FieldFlags } from '../../../jobs/fields/parts.ts'
import { pathBelow, pathsIn, withSandboxPaths } from '../../../lease/sandbox/variable-paths.ts'
import { UsageError } from '../../command/errors.ts'
import { readGivenText } from '../../command/given-file.ts'

const NAME_RULE_HINT = 'use letters, digits and _, and do not start with a digit'

/**
 * Reads the files in order, then the individual variables. Later values override earlier ones.
 * @param callerEnv supplies the values of variables that are given by name only
 * @param fileFlag the flag or field that listed the files, for error messages
 * @throws UsageError for an invalid name, an unset variable or an unreadable file; EnvFileError; TextFileError
 */
export function readEnvironment(
  pairs: readonly string[],
  files: readonly string[],
  callerEnv: NodeJS.ProcessEnv,
  fileFlag = '--env-file'
): Record<string, string> {
  const env: Record<string, string> = {}
  for (const file of files) Object.assign(env, readEnvFile(file, fileFlag, callerEnv))
  for (const pair of pairs) {
    const equalsIndex = pair.indexOf('=')
    const name = checkName('--env', equalsIndex < 0 ? pair : pair.slice(0, equalsIndex))
    const value = equalsIndex < 0 ? ownValue(callerEnv, name) : pair.slice(equalsIndex + 1)
    if (value === undefined)
      throw new UsageError(
        `--env ${name}: this environment variable is not set`,
        `set it, or give its value: --env ${name}=…`
      )
    env[name] = value
  }
  return env
}

/**
 * Reads the variables of `--shell-env`, and translates their paths into the upload.
 * @param dir the working directory, or '' if nothing is uploaded
 * @throws UsageError
 */
export function readShellEnv(
  { shellEnv = [], repository }: Pick<FieldFlags, 'shellEnv' | 'repository'>,
  dir: string,
  callerEnv: NodeJS.ProcessEnv
): Record<string, string> {
  const valueOf = (name: string): string => {
    if (name.includes('=')) throw new UsageError('--shell-env takes only a name', 'to give a value, use --env K=V')
    const value = ownValue(callerEnv, checkName('--shell-env', name))
    if (value === undefined)
      throw new UsageError(`--shell-env ${name}: this environment variable is not set`, 'export it, or remove the flag')
    if (dir === '') return value
    const root = projectRoot(dir, callerEnv)
    if (repository === true) return withSandboxPaths(value, root)
    if (pathsIn(value, dir).some((path) => pathBelow(dir, path) === undefined && pathBelow(root, path) !== undefined))
      throw new UsageError(
        `--shell-env ${name}: its path is above the working directory, so it is not uploaded`,
        'add --repository'
      )
    return withSandboxPaths(value, dir)
  }
  return Object.fromEntries(shellEnv.map((name) => [name, valueOf(name)]))
}

function readEnvFile(file: string, flag: string, callerEnv: NodeJS.ProcessEnv): Record<string, string> {
  const label = `${flag} ${file}`
  const env: Record<string, string> = {}
  for (const { line, name, value = ownValue(callerEnv, name) } of parseEnvFile(readGivenText(file, label), label)) {
    if (value === undefined)
      throw new UsageError(
        `${label}, line ${line}: expected K=V or the name of an environment variable that is set`,
        'write K=V, or set it'
      )
    // Without quotes, the second line of a key or certificate looks like a name.
    if (!isName(name))
      throw new UsageError(
        `${label}, line ${line}: invalid variable name before =; ${NAME_RULE_HINT}`,
        'if this line belongs to the value above, quote the whole value'
      )
    env[name] = value
  }
  return env
}

function checkName(flag: string, name: string): string {
  if (isName(name)) return name
  throw new UsageError(`${flag}: '${name}' is not a valid variable name; ${NAME_RULE_HINT}`)
}

function isName(name: string): boolean {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) && name !== '__proto__'
}
