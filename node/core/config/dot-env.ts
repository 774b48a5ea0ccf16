/** Settings in the file `.env` of a clone. */
import { ownValue } from '../../../protocol/own-value.ts'
import { parseEnvFile } from '../disk/env-file.ts'
import { readTextFile } from '../disk/text-file.ts'

/** Says where the file is. `scripts/setup/launch` and `npm start` set it if there is one. */
const VARIABLE = 'SWARM_DOT_ENV'

/**
 * Adds the file's variables to `env`. Those that are set already stay. The variable that names the file is removed, so that
 * programs started by this one do not read it again.
 * @throws TextFileError, EnvFileError
 */
export function takeDotEnv(env: NodeJS.ProcessEnv): void {
  const file = env[VARIABLE]
  delete env[VARIABLE]
  if (file === undefined) return
  for (const { name, value } of parseEnvFile(readTextFile(file), file))
    if (value !== undefined) env[name] = ownValue(env, name) ?? value
}
