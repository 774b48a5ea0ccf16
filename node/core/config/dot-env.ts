/** Loads settings from the `.env` file of a git clone. */
import { ownValue } from '../../../protocol/own-value.ts'
import { parseEnvFile } from '../disk/env-file.ts'
import { readTextFile } from '../disk/text-file.ts'

/** The variable with the file's path. `scripts/setup/launch` and `npm start` set it if the file exists. */
const DOT_ENV_VARIABLE = 'SWARM_DOT_ENV'

/**
 * Adds the file's variables to `env`, without overriding existing ones. Removes the variable with the file's path, so
 * that child processes do not load the file again.
 * @throws TextFileError, EnvFileError
 */
export function takeDotEnv(env: NodeJS.ProcessEnv): void {
  const file = env[DOT_ENV_VARIABLE]
  delete env[DOT_ENV_VARIABLE]
  if (file === undefined) return
  for (const { name, value } of parseEnvFile(readTextFile(file), file))
    if (value !== undefined) env[name] = ownValue(env, name) ?? value
}
