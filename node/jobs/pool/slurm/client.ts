/** Runs Slurm's CLI commands. Their text output is the only interface available in all versions and at all sites. */
import { execFile } from 'node:child_process'
import { SwarmError } from '../../../../protocol/errors.ts'
import { FIRST_START } from '../../../core/offering/lifetime.ts'

const TIMEOUT_MS = 60_000

/**
 * Environment variables that are not passed on: those of an enclosing allocation or the login node, and defaults that
 * would change a command's meaning.
 */
const DROPPED_VARIABLES =
  /^(?:SWARM|SLURMD?|SBATCH|SQUEUE|SCANCEL|SCONTROL)_|_VISIBLE_DEVICES$|^(?:GPU_DEVICE_ORDINAL|TMPDIR|XDG_RUNTIME_DIR)$/
const KEPT_VARIABLES =
  /^(?:SLURM_(?:CLUSTERS|CONF|CONF_SERVER|JWT)|SBATCH_(?:ACCOUNT|PARTITION|QOS|RESERVATION|CONSTRAINT|WCKEY))$/

export class SlurmError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('SlurmError', 'ERR_SLURM', message, options)
  }
}

export interface CallOptions {
  input?: string
  variables?: Record<string, string>
  signal?: AbortSignal | undefined
}

/**
 * Filters the environment for Slurm's commands. Slurm stores sbatch's environment, so it must not contain a join token
 * under any variable name.
 */
export function slurmEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const isKept = ([name, value = '']: [string, string | undefined]): boolean =>
    KEPT_VARIABLES.test(name) ||
    !(DROPPED_VARIABLES.test(name) || name === FIRST_START || /swarm-token-\w{32}/.test(value))
  return Object.fromEntries(Object.entries(env).filter(isKept))
}

/** Returns stdout. @throws SlurmError with Slurm's error message */
export function runSlurmCommand(program: string, args: readonly string[], options: CallOptions = {}): Promise<string> {
  const { input = '', variables, signal } = options
  const env = { ...slurmEnvironment(process.env), ...variables }
  return new Promise((resolve, reject) => {
    const limits = { signal, timeout: TIMEOUT_MS, killSignal: 'SIGKILL', maxBuffer: 2 ** 28 } as const
    const child = execFile(program, args, { env, ...limits }, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout)
      const errorText = stderr.replaceAll(`${program}: `, '').replaceAll(/^error: /gm, '')
      let reason =
        errorText
          .trim()
          .split(/\s*\n\s*/)
          .join('; ') || `exited with ${error.code}`
      if (error.code === 'ENOENT') reason = "not found; run this on a login node, with Slurm's commands on the PATH"
      else if (child.killed) reason = "Slurm's controller does not answer"
      reject(new SlurmError(`${program}: ${reason.replaceAll(/\p{C}/gu, ' ')}`, { cause: error }))
    })
    child.stdin?.on('error', () => {}).end(input)
  })
}
