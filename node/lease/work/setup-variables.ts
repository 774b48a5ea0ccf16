/** A job's setup script travels with its variables, so that only its members see it. Its processes do not get these. */
const SCRIPT = 'SWARM_SETUP'
const INPUTS = 'SWARM_SETUP_INPUTS'

export interface Setup {
  script: string
  /** Paths or patterns in the working directory. Empty if the script depends on all of it. */
  inputs: string[]
}

export function setupVariables(script: string | undefined, inputs: string | string[] = []): Record<string, string> {
  return script === undefined ? {} : { [SCRIPT]: script, [INPUTS]: [inputs].flat().join('\n') }
}

export function setupIn(env: Readonly<Record<string, string>>): Setup {
  return { script: env[SCRIPT] ?? '', inputs: (env[INPUTS] ?? '').split('\n').filter((path) => path !== '') }
}

export function withoutSetup({ [SCRIPT]: _, [INPUTS]: __, ...env }: Record<string, string>): Record<string, string> {
  return env
}
